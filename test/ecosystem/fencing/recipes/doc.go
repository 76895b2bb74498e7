// Package recipes tests the packages' fences, the shipped SQL file, the text of docs/FENCING.md
// and the files in docs/examples/fencing against real databases and
// a real lock server. Its tests have the build tag "fencing", and the script "run" installs what
// they need.
//
// Most rules are checked twice: as users get them, where the check must pass, and with the
// rule edited out, where it must fail.
package recipes
