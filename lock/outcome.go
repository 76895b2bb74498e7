package lock

// Result is the answer to one request.
type Result uint8

const (
	Granted   Result = iota + 1 // A
	TimedOut                    // T, also to a stale or replaced try
	Busy                        // B
	Released                    // R
	Kept                        // K
	NotHeld                     // N, to a release or a renewal
	Mismatch                    // to a release or a renewal that names a key set wrongly
	Withdrawn                   // W
	Inspected                   // I; see inspect.go
	Found                       // G, to an O that has found one grant
	ToldTime                    // C, with Table.Stamp as its Token; see inspect.go
	Watched                     // F, with the newest holder as its Token and Refusal; see watch.go
)

// Outcome is one decided request.
type Outcome struct {
	Result   Result
	Conn     Conn
	Owner    uint64 // or request number, if the command has one
	Token    uint64 // of the grant, or as the command named it
	Key      []byte // of several, the first; with a Receipt, of the grant; valid only during the call
	Keys     int    // how many the command named
	Place    int    // the grant's index in a semaphore, if HasPlace
	HasPlace bool
	Delayed  bool // a Released after which the grant still keeps its keys, until its delay is over
	// LeaseSeconds is what is left of the lease after Granted or Kept, rounded up and at most 18 hours. Otherwise it means nothing.
	LeaseSeconds uint16
	// Refusal comes with the TimedOut of a Detailed request whose wait is over or was 0, if
	// something is still in its way, and with Inspected and Watched. It may be kept. An S, a U or an O also gets one
	// if its holder ID is the reason.
	Refusal *Refusal
	// Receipt comes with the Granted of an S, the Kept of a U, and Found. It may be kept.
	Receipt *Receipt
}

func leaseSeconds(millis uint32) uint16 { return uint16((min(millis, 65_535_000) + 999) / 1000) }

// PromisesTime reports whether a client concludes from o that a grant lasts for some time.
func (o *Outcome) PromisesTime() bool { return o.Result == Granted || o.Result == Kept || o.Delayed }

// Sink takes outcomes in the order of docs/internals/TABLE.md. It must not call the Table, nor keep o.
type Sink interface{ Outcome(o *Outcome) }

// answer reports any outcome of a command but Granted and Kept.
func (t *Table) answer(v Result, c *command) {
	o := t.newOutcome(v, c.conn, c.owner, c.keys.first, c.keys.count)
	o.Token = c.token
	t.observers.sink.Outcome(o)
}

func (t *Table) answerWaiter(v Result, w *waiter) {
	keys := t.waiterKeys(w, new(keyBuffer))
	t.observers.sink.Outcome(t.newOutcome(v, w.conn, w.owner, t.keys.Bytes(keys[0]), len(keys)))
}

// newOutcome reuses one Outcome, since whatever is passed to a Sink escapes to the heap.
func (t *Table) newOutcome(v Result, c Conn, owner uint64, key []byte, keys int) *Outcome {
	o := &t.observers.outcome
	o.Result, o.Conn, o.Owner, o.Key, o.Keys = v, c, owner, key, keys
	o.Token, o.Place, o.HasPlace, o.Delayed, o.Refusal = 0, 0, false, false, nil
	o.Receipt = nil
	return o
}
