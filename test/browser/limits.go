package browser

import "time"

const (
	// patience is how long anything that is asked of the browser may take, and
	// how long a test waits for what should come at once.
	patience = time.Minute

	// lookInterval is how often it is looked whether that has come.
	lookInterval = 20 * time.Millisecond

	// endTimeout is how long the browser has to end by itself.
	endTimeout = 5 * time.Second
)
