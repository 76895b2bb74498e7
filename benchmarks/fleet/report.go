package fleet

import (
	"fmt"
	"time"
)

// Started says how a fleet has connected.
type Started struct {
	Event   string  `json:"event"`
	Clients int     `json:"clients"`
	Seconds float64 `json:"seconds"`
}

func (s Started) String() string {
	return fmt.Sprintf("%d clients connected in %.1f s, and each holds a lock. Restart or stop a server now", s.Clients, s.Seconds)
}

// Disturbance is what one restart or failure has cost.
type Disturbance struct {
	Event   string    `json:"event"`
	Began   time.Time `json:"began"`
	Clients int       `json:"clients"`
	Lost    int64     `json:"lost"`
	// Stopped counts the locks whose work was told to stop, each once. Those that were then lost are among them.
	Stopped int64 `json:"stopped"`
	Dials   int64 `json:"dials"`
	// Seconds passed until every client had renewed its lock, or had got a lost one back. Without
	// AllRenewed, the run ended before that.
	Seconds    float64 `json:"seconds"`
	AllRenewed bool    `json:"all_renewed"`
}

func (d Disturbance) String() string {
	renewed := "all had renewed"
	if !d.AllRenewed {
		renewed = "some had still not renewed"
	}
	return fmt.Sprintf("%s: %d of %d locks lost, %d told to stop, %d dials, %s after %.2f s", d.Began.Format(time.TimeOnly), d.Lost, d.Clients, d.Stopped, d.Dials, renewed, d.Seconds)
}
