package guard

import (
	"encoding/binary"
	"io"
	"os"
	"strings"
	"syscall"
	"time"
)

// Timing says how long a command may run.
type Timing struct {
	Deadline   time.Duration // when the lease expires, by Now
	Lease      time.Duration
	StopBefore time.Duration // SIGTERM comes this long before Deadline
}

type settings struct {
	Timing
	Placement   placement
	TicketGroup int64
}

// plan is the first thing that ticket sends to the guard. It is not passed as
// arguments, where pkill -f would match it.
type plan struct {
	settings
	path string
	args []string
}

type planHeader struct {
	Settings settings
	Size     int64
}

type kind int64

// The comments name each message's value.
//
// The numbers must stay, so add new kinds at the end. Without /proc, the guard is started from the program's path
// after the grant. If the file has been upgraded during the wait, ticket and its guard are of different releases.
const (
	// From ticket.
	msgRenewed kind = iota + 1 // the deadline
	msgRevoked
	msgSignal // a signal that ticket received
	msgJoin   // the process group for the witness

	// From the helpers.
	msgReady
	msgWitnessed // the signal; ticket relays this to the guard
	msgStarted   // the process id
	msgFailed    // the errno
	msgSuspended // the signal
	msgLost
	msgDraining
	msgInterrupted
	msgGotSIGINT
	msgFinished // the wait status

	// From ticket, after a renewal.
	msgLease      // of that renewal
	msgStopBefore // for that lease

	// From a guard that ends leftovers. The value is the size of a text that follows, which names processes.
	msgEnding
	msgAwaiting

	// From the guard. Their text says which processes cannot be ended, and why.
	msgRefused // those of other users, as soon as the guard waits for them
	msgStuck   // all that are left after killGrace

	msgTimeLimit // from ticket: when it is reached, by Now
	msgTimedOut  // from the guard
)

func (k kind) hasText() bool {
	return k == msgEnding || k == msgAwaiting || k == msgRefused || k == msgStuck
}

type message struct {
	Kind  kind
	Value int64
	Text  string
}

// link is one end of the socket between ticket and a helper. Write errors are
// ignored: they mean that the other end is dead, which the reader notices.
type link struct{ *os.File }

func newLink(fd int) link {
	syscall.CloseOnExec(fd)
	_ = syscall.SetNonblock(fd, true) // so that Close interrupts a read
	return link{os.NewFile(uintptr(fd), "link")}
}

func (l link) send(k kind, value int64) {
	_ = binary.Write(l, binary.BigEndian, [2]int64{int64(k), value})
}

func (l link) write(m message) {
	if !m.Kind.hasText() {
		l.send(m.Kind, m.Value)
		return
	}
	l.send(m.Kind, int64(len(m.Text)))
	_, _ = l.WriteString(m.Text)
}

func (l link) read() (message, error) {
	var header [2]int64
	err := binary.Read(l, binary.BigEndian, &header)
	m := message{Kind: kind(header[0]), Value: header[1]}
	if err == nil && m.Kind.hasText() {
		text := make([]byte, m.Value)
		_, err = io.ReadFull(l, text)
		m.Text = string(text)
	}
	return m, err
}

// receive returns a channel that is closed when either end is.
func (l link) receive() <-chan message {
	c := make(chan message, 16)
	go func() {
		defer close(c)
		for m, err := l.read(); err == nil; m, err = l.read() {
			c <- m
		}
	}()
	return c
}

func (l link) sendPlan(p plan) {
	words := p.path + "\x00" + strings.Join(p.args, "\x00")
	_ = binary.Write(l, binary.BigEndian, planHeader{p.settings, int64(len(words))})
	_, _ = l.WriteString(words)
}

func (l link) receivePlan() (plan, error) {
	var h planHeader
	if err := binary.Read(l, binary.BigEndian, &h); err != nil {
		return plan{}, err
	}
	text := make([]byte, h.Size)
	_, err := io.ReadFull(l, text)
	words := strings.Split(string(text), "\x00")
	return plan{h.Settings, words[0], words[1:]}, err
}
