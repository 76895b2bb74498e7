package peer

import (
	"errors"
	"net"
)

// An applicant is a process of "ticketd serve --members" that has no store yet. It accepts
// connections with a hello that has node 0, and the hash of its --members as the config. The
// handshake says all that there is to know about it, so it then closes the connection. Only one
// with --memory goes on to answer a question (presence.go).

const applicantHasNoStore = "that machine has no store yet, and waits to become a member"

// ApplicantError is what VisitHandshake returns if it has reached an applicant.
type ApplicantError struct {
	Cluster string
	Config  [32]byte
}

// Error says that nobody can be asked there.
func (*ApplicantError) Error() string { return applicantHasNoStore }

// ApplicantHandshake is ServerHandshake for an applicant, whose Identity has no node and no store.
// It returns the dialler if that is an authenticated member of a cluster of the same name.
func ApplicantHandshake(c net.Conn, self Identity) (*Dialler, error) {
	other, t, err := challenge(c, &self)
	if err != nil {
		return nil, err
	}
	if other.member().Visitor {
		if err := t.decide(c, acceptorAnswers, ""); err != nil {
			return nil, err
		}
		return nil, t.await(c, diallerAnswers)
	}
	if err := t.write(c, acceptorAnswers, applicantHasNoStore); err != nil {
		return nil, err
	}
	if other.cluster != self.Cluster {
		return nil, errors.New("it belongs to cluster " + other.cluster)
	}
	return other.diallerWithConfig(), nil
}
