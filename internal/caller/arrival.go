package caller

import "sync"

// Arrival is when a job came, by the server's log time. The queues of a pool are ordered by it, so a job
// whose requests share it can ask again without losing its position.
type Arrival struct {
	mu    sync.Mutex
	stamp uint64
}

// Stamp is 0 until a server has told its log time.
func (a *Arrival) Stamp() uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.stamp
}

// Observe keeps the lowest log time that the job has been told. Log time falls only if the log was lost. The old
// stamp would then lie in the future, and each request would join the back of the queue.
func (a *Arrival) Observe(logTime uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.stamp == 0 || logTime < a.stamp {
		a.stamp = logTime
	}
}

// Turn says where an acquire with a take belongs in the queues.
type Turn struct {
	// Arrival may be nil. Otherwise the Client asks for the log time before each try.
	Arrival *Arrival
	// Ahead lowers the stamp by one, which puts the request before the job's other requests.
	Ahead bool
	// Sent is called whenever a try has been queued on a connection. The server sees the job's later requests after it.
	Sent func()
}
