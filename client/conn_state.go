package client

// connState says what a connection takes. docs/internals/RECOVERY.md says when it changes.
//
// Up to connReplaced, a state is left under the pool's mu. From connInDoubt on, it is entered and left under the
// connection's mu. So the first says whether a connection is usable, and the second how far it is from its end.
type connState uint32

const (
	// connSpare has never been the current one, and takes one probe at a time. See spare.go.
	connSpare connState = iota
	// connCurrent takes all new requests. pool.current points to it.
	connCurrent
	// connReplaced has been the current one, and may become that again.
	connReplaced
	// connInDoubt has a late answer, and takes no new requests unless its server shows progress. See doubt.go.
	connInDoubt
	// connRetired takes none ever again. It stays open while a caller waits for an answer on it, because closing it
	// would have the waiters repeated. It can have a doubt, which decides only whether it ends early. See retire.go.
	connRetired
	// connLingering has no caller left, so the writer sends the rest and closes the sending side. The reader goes on for
	// up to lingerTime, so that the server still gets a release whose caller has given up.
	connLingering
	// connEnded has failed every unanswered call, with an error that says whether it may have taken effect.
	connEnded
)

func (c *conn) state() connState { return connState(c.rawState.Load()) }

func (c *conn) enter(s connState) { c.rawState.Store(uint32(s)) }

// isUsable reports whether c is the current connection, or may be made that.
func (c *conn) isUsable() bool { return c.state() <= connReplaced }
