package peer

import (
	"bytes"
	"io"
	"reflect"
	"testing"
	"time"

	"ticketing/consensus"
	"ticketing/test/kit/require"
)

// meetWith returns what the other side has read, and what the visitor makes of the answer.
func meetWith(t *testing.T, host Host, own *Presence, answer func(io.Writer) error) (asked, answered *Presence) {
	var question, reply bytes.Buffer
	require.NoError(t, answer(&reply))
	answered, err := Meet(struct {
		io.Reader
		io.Writer
	}{&reply, &question}, host, own)
	require.NoError(t, err)
	read, err := ReadQuestion(&question)
	require.NoError(t, err)
	return read.Presence, answered
}

func TestPresencesArriveWhole(t *testing.T) {
	applicant := &Presence{
		Entry: "a:2", Settings: [32]byte{1}, Store: consensus.StoreID{2}, Rules: 5, Safeguards: Safeguards{time.Minute, 1<<63 + 1, 4},
		MayFound: true, WantsPlace: true,
	}
	member := &Presence{
		Entry: "b:2", Rules: 6, List: consensus.Founders(3), Founding: Safeguards{time.Hour, 7, 5},
		HasLeader: true, Votes: true, Stop: StopBegun, Unreached: []consensus.NodeID{1, 3}, PlaceWaitsFor: "w",
	}
	asked, answered := meetWith(t, Host{}, applicant, func(w io.Writer) error { return WritePresence(w, member) })
	if !reflect.DeepEqual(asked, applicant) || !reflect.DeepEqual(answered, member) {
		t.Errorf("asked %+v, answered %+v", asked, answered)
	}
}

func TestAMemberOnDiskAnswersAsOneWithOtherSettings(t *testing.T) {
	list, host := consensus.Founders(3), Host{Config: [32]byte{1}, Node: 2, Store: consensus.StoreID{2}}
	list.Members[1].Peer = "b:2"
	want := &Presence{Entry: "b:2", Settings: host.Config, Store: host.Store, List: list, Safeguards: Safeguards{WaitingPeriod: time.Hour, TokenFloor: 7}}
	answer := func(w io.Writer) error { return WriteAnswer(w, Answer{List: list, Safeguards: want.Safeguards}) }
	if _, got := meetWith(t, host, new(Presence), answer); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v", got)
	}
}

func TestAVisitorThatNamesNoRulesKnowsRules4(t *testing.T) {
	var question bytes.Buffer
	require.NoError(t, writeJSON(&question, map[string]struct{}{"join": {}, "presence": {}}))
	q, err := ReadQuestion(&question)
	require.NoError(t, err)
	if q.Join.Rules != 4 || q.Presence.Rules != 4 {
		t.Errorf("got %+v and %+v", q.Join, q.Presence)
	}
}
