// Package historytest is for the tests of whatever judges histories: it reads
// histories that people have written as text, and makes random ones of a server
// that keeps its promises.
//
// Start reading at Line in story.go and Generate in generator.go.
package historytest
