// Package browser drives a Chromium without a window, for tests of pages: it
// loads a page, presses keys, looks at what is there, and takes pictures. It
// speaks the browser's own debugging protocol over two pipes, so no port is
// opened and no other program is needed.
//
// The tests that use it are behind the build tag browser; .ci/report-browser sees
// to it that there is a Chromium. A browser lasts as long as its test.
//
// Start reading at page.go; wire.go is how the two talk.
package browser
