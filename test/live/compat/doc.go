// Package compat checks that today's programs keep the promises of every release in
// cluster.Releases, and that servers of all those versions work together. Run it with
// make compat.
//
// A standalone server and a cluster go from each release to today's program and back, under load. They must lose
// no lock and no record of the history, and their tokens must rise. A release must be able to take over until new
// rules are active, and afterwards must neither change a store nor join. The clients of each release since 1.2.0
// run that release's conformance suite against today's server. cluster.Release.Program builds a release from its
// commit, and keeps it in .cache/compat.
//
// The fixtures record what a release does, one fact a line: those of release 1.0.0 in
// testdata, and those of a later one in a folder with its number. Every fact must still
// hold, unless testdata/exceptions.txt lists it. Additions pass, and the wording of
// messages is not compared.
//
// The recorder leaves out the facts that an older release has in the file of the same name,
// since those are checked anyway. So from 1.4.0 on, a folder holds only what is new, and
// a file with only a comment says that nothing is. The older folders repeat their facts.
//
// A fixture is never edited or recorded again. To record more, add an observe function
// to the table in fixtures_test.go, or a release to cluster.Releases. Then run this, which
// writes the missing files from the released commits and never from the working tree:
//
//	go test -tags compat ./test/live/compat -run TestFixtures -record
package compat
