package gateway

import "time"

const (
	bodyMaxBytes = 16 << 10

	// abandonedMax is how many abandoned calls an acquire may name.
	abandonedMax = 64
	// lookupTimeout keeps a stalled node from using up a lease that was just granted or renewed.
	lookupTimeout = time.Second

	// transferTimeout bounds reading a body, and writing a response.
	transferTimeout = 10 * time.Second

	// proxyTimeout is when many proxies give up on a response.
	proxyTimeout = time.Minute

	// wrongSecretDelay slows down guessing. Such calls are logged once in warningInterval.
	wrongSecretDelay = time.Second
	warningInterval  = 10 * time.Second

	// leaderCheckInterval is how often a gateway in use checks that there is a leader, and who
	// the members are.
	leaderCheckInterval = 250 * time.Millisecond

	// startPoll is how often a call looks whether its node has started.
	startPoll = 20 * time.Millisecond

	// A follower may learn of a holder after the leader's refusal has arrived, so it
	// checks its table up to holderLookups times, holderPause apart.
	holderLookups = 5
	holderPause   = 20 * time.Millisecond

	// stopStepTimeout bounds each of the two steps of Stop.
	stopStepTimeout = 500 * time.Millisecond
)
