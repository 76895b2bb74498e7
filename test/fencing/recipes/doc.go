// Package recipes tests the text of docs/FENCING.md and the shipped SQL file against real
// databases and a real lock server. Its tests have the build tag "fencing", and the script
// "run" installs what they need.
//
// Most rules are checked twice: as the page gives them, where the check must pass, and with the
// rule edited out, where it must fail.
package recipes
