// Package report shows a run as one HTML page that needs nothing but a browser. The
// page begins with the first violation (first.go). It has the verdicts in words, and
// on one axis of time what was done to the nodes, who led, who held each key, what
// became of the clients' requests, and how long they took.
//
// What there is in a run is summed up in Go before it goes into the page, so that
// a run of a million requests makes a page that still opens at once.
package report
