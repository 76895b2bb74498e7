package clientsim

import (
	"container/heap"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"
)

const (
	millisecond = time.Millisecond
	second      = time.Second
)

// machine numbers the members from 0. The clients' machines follow them.
type machine int

const (
	memberCount = 3
	clientCount = 4
)

func clientMachine(i int) machine { return machine(memberCount + i) }

func (m machine) isMember() bool { return m < memberCount }

func (m machine) String() string {
	if m.isMember() {
		return fmt.Sprint("m", int(m)+1)
	}
	return fmt.Sprint("c", int(m)-memberCount+1)
}

// world is everything but the clients and their users, which have goroutines of their own. One more goroutine runs the
// world's events in order. Whoever touches the world holds mu, and must not call a client meanwhile.
type world struct {
	mu      sync.Mutex
	plan    *Plan
	random  *rand.Rand
	began   time.Time
	events  events
	planned uint64        // how many events there have been
	wake    chan struct{} // has a value if the first event has changed

	network network
	members [memberCount]*member
	hosts   [clientCount]*host
	judge   *judge
	trace   trace
}

func newWorld(p *Plan) *world {
	w := &world{plan: p, random: rand.New(rand.NewPCG(p.Seed, worldStream)), began: time.Now(), wake: make(chan struct{}, 1)}
	w.judge = newJudge(w)
	for i := range w.members {
		w.members[i] = &member{w: w, machine: machine(i)}
	}
	for i := range w.hosts {
		w.hosts[i] = &host{w: w, machine: clientMachine(i)}
	}
	return w
}

func (w *world) now() time.Duration { return time.Since(w.began) }

func (w *world) hostOf(m machine) *host { return w.hosts[m-memberCount] }

func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) after(d time.Duration, do func()) { w.at(w.now()+d, do) }

func (w *world) at(t time.Duration, do func()) {
	w.planned++
	heap.Push(&w.events, &event{t, w.planned, do})
	if w.events[0].number == w.planned {
		signal(w.wake)
	}
}

// run lets the events happen until stop is closed.
func (w *world) run(stop <-chan struct{}) {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		timer.Reset(w.runDueEvents())
		select {
		case <-timer.C:
		case <-w.wake:
		case <-stop:
			return
		}
	}
}

func (w *world) runDueEvents() (untilNext time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.now()
	for len(w.events) > 0 && w.events[0].at <= now {
		heap.Pop(&w.events).(*event).do()
	}
	select {
	case <-w.wake:
	default:
	}
	if len(w.events) == 0 {
		return time.Hour
	}
	return w.events[0].at - now
}

// event is something that happens at an instant. Those of one instant happen in the order of their numbers.
type event struct {
	at     time.Duration
	number uint64
	do     func()
}

// events is a heap.Interface with the next event first.
type events []*event

func (e events) Len() int      { return len(e) }
func (e events) Swap(i, j int) { e[i], e[j] = e[j], e[i] }
func (e *events) Push(x any)   { *e = append(*e, x.(*event)) }

func (e events) Less(i, j int) bool {
	return e[i].at < e[j].at || e[i].at == e[j].at && e[i].number < e[j].number
}

func (e *events) Pop() any {
	last := (*e)[len(*e)-1]
	*e = (*e)[:len(*e)-1]
	return last
}

// signal leaves a value in c, which has room for one, unless one is there already.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
