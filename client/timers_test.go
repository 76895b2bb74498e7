package client

import (
	"maps"
	"os"
	"regexp"
	"testing"
	"time"
)

var sharedTimers = map[string]time.Duration{
	"RETRY_TIME":              retryTime,
	"ANSWER_TIME":             answerTime,
	"ANSWER_TIME_MIN":         answerTimeMin,
	"ANSWER_TIME_AFTER_STALL": answerTimeAfterStall,
	"ASK_AFTER":               askAfter,
	"FIXED_LEASE_WAIT_MAX":    fixedLeaseWaitMax,
	"PERIOD_PAUSE_MIN":        periodPauseMin,
	"PERIOD_PAUSE_MAX":        periodPauseMax,

	"BACKOFF_MIN":             backoffMin,
	"BACKOFF_MAX":             backoffMax,
	"DIAL_HEAD_START":         dialHeadStart,
	"SECOND_DIAL_TIME":        secondDialTime,
	"PAUSE_MIN":               pauseMin,
	"PATIENT_PAUSE_MAX":       patientPauseMax,
	"PATIENT_HEAD_START_MAX":  patientHeadStartMax,
	"PATIENT_SECOND_DIAL_MAX": patientSecondDialMax,
	"QUIET_SEARCH_TIME":       quietSearchTime,

	"LOOKUP_PATIENCE": lookupPatience,
	"LOOKUP_LIFE":     lookupLife,

	"DIAL_LIMIT":          dialLimit,
	"HANDSHAKE_STALL_MIN": handshakeStallMin,
	"KEEP_ALIVE_MISSED":   keepAliveMissed,
	"SILENCE_LIMIT":       silenceLimit,
	"IDLE_TIME":           idleTime,

	"FIRST_SPARE_DELAY":         firstSpareDelay,
	"SPARE_DELAY_MIN":           spareDelayMin,
	"SPARE_DELAY_MAX":           spareDelayMax,
	"FURTHER_SPARE_DELAY_MIN":   furtherSpareDelayMin,
	"FURTHER_SPARE_DELAY_MAX":   furtherSpareDelayMax,
	"SPARE_DELAY_AFTER_REFUSAL": spareDelayAfterRefusal,
	"SPARE_LOOKUP_EVERY":        spareLookupEvery,

	"RELAY_AFTER":     relayAfter,
	"ROUND_TRIP_MAX":  roundTripMax,
	"RELAY_CHECK_MIN": relayCheckMin,
	"RELAY_CHECK_MAX": relayCheckMax,

	"WATCH_WAIT":  watchWait,
	"WATCH_PAUSE": watchPause,
}

func TestTheTimersAreThoseOfAllClients(t *testing.T) {
	text, err := os.ReadFile("testdata/timers.txt")
	if err != nil {
		t.Fatal(err)
	}
	listed := map[string]time.Duration{}
	for _, line := range regexp.MustCompile(`(?m)^(\w+) +(\d+)$`).FindAllStringSubmatch(string(text), -1) {
		if listed[line[1]], err = time.ParseDuration(line[2] + "ms"); err != nil {
			t.Fatal(err)
		}
	}
	if !maps.Equal(sharedTimers, listed) {
		t.Errorf("the client has the timers\n%v\nbut testdata/timers.txt has\n%v", sharedTimers, listed)
	}
}
