// Package compat checks that today's programs keep the promises of the released
// version, and that servers of both versions work together. Run it with make compat.
//
// The fixtures in testdata record what the release does, one fact a line. Every fact
// must still hold, unless testdata/exceptions.txt lists it. Additions pass, and the
// wording of messages is not compared. To record more, extend an observe function and
// run this, which observes the released commit and never the working tree:
//
//	go test -tags compat ./test/compat -run TestFixtures/NAME -record
package compat
