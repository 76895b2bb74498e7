package peer

import (
	"errors"
	"io"
	"reflect"
	"strings"
	"testing"

	"ticketing/consensus"
)

// visit runs both sides of a visitor's handshake, and leaves the pipe open if it succeeds.
func (w pipe) visit(secrets [][]byte, acceptor Identity) (host Host, o outcome) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		if o.accepted, o.acceptorErr = ServerHandshake(w.acceptor, acceptor); o.acceptorErr != nil {
			_ = w.acceptor.Close()
		}
	}()
	if host, o.diallerErr = VisitHandshake(w.dialler, secrets, 0); o.diallerErr != nil {
		_ = w.dialler.Close()
	}
	<-done
	return host, o
}

func TestAVisitorNeedsOnlyTheSecret(t *testing.T) {
	host, o := newPipe().visit(secrets("one"), member(2))
	wantError(t, "visitor", o.diallerErr, "")
	wantError(t, "member", o.acceptorErr, "")
	if host != (Host{Cluster: "blue", Config: [32]byte{7}, Node: 2, Store: member(2).Store}) || !o.accepted.Visitor {
		t.Errorf("the visitor has found %+v, the member %+v", host, o.accepted)
	}
	for name, wrong := range map[string][][]byte{"another": secrets("two"), "none": nil} {
		host, o := newPipe().visit(wrong, member(2))
		wantError(t, "visitor with "+name, o.diallerErr, "cluster secret")
		wantError(t, "member", o.acceptorErr, "cluster secret")
		if host != (Host{}) || o.accepted != (Member{}) {
			t.Errorf("%s: the visitor has found %+v, the member %+v", name, host, o.accepted)
		}
	}
}

func TestAVisitorsQuestionsAndAnswersArriveWhole(t *testing.T) {
	join := &JoinRequest{Store: consensus.StoreID{9}, Replaces: 2, InPlace: true, Rules: 5,
		Addresses: consensus.Addresses{Client: "c:1", Peer: "c:2", HTTP: "c:3", TLS: "c:4", Wire3: "c:5"}}
	answer := Answer{List: consensus.Founders(3), Forming: true, Node: 4, WaitingFor: "w", Leader: "l:2", Refusal: "r",
		RedirectedHosts: []string{"h"}, WitnessedHosts: []string{"i"}}
	w := newPipe()
	go func() {
		defer w.dialler.Close()
		for _, r := range []*JoinRequest{nil, join} {
			if got, err := Ask(w.dialler, r); err != nil || !reflect.DeepEqual(got, answer) {
				t.Errorf("the answer is %+v, %v", got, err)
			}
		}
	}()
	for _, want := range []*JoinRequest{nil, join} {
		if got, err := ReadQuestion(w.acceptor); err != nil || !reflect.DeepEqual(got, Question{Join: want}) {
			t.Errorf("the question is %+v, %v; want %+v", got, err, want)
		}
		wantError(t, "member", WriteAnswer(w.acceptor, answer), "")
	}
	if _, err := ReadQuestion(w.acceptor); !errors.Is(err, io.EOF) {
		t.Errorf("after the last question: %v", err)
	}
}

func TestAMalformedQuestionIsAnError(t *testing.T) {
	for _, text := range []string{"\x00", "\x00\x05{}", "\x00\x01{", "\x00\x0a{\"join\":1}"} {
		if r, err := ReadQuestion(strings.NewReader(text)); err == nil {
			t.Errorf("%q was read as %+v", text, r)
		}
	}
}
