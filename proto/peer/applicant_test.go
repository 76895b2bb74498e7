package peer

import (
	"errors"
	"net"
	"testing"
)

// dialApplicant returns whom the applicant has noted, and the error of the dialler's handshake.
func dialApplicant(handshake func(net.Conn) error) (*Dialler, error) {
	w, result := newPipe(), make(chan error)
	go func() {
		err := handshake(w.dialler)
		_ = w.dialler.Close()
		result <- err
	}()
	noted, _ := ApplicantHandshake(w.acceptor, Identity{Cluster: "blue", Config: [32]byte{8}, Secrets: secrets("one")})
	_ = w.acceptor.Close()
	return noted, <-result
}

func TestOnlyAMachineWithTheSecretPassesForAnApplicant(t *testing.T) {
	for secret, believed := range map[string]bool{"one": true, "two": false} {
		noted, err := dialApplicant(func(c net.Conn) error {
			_, err := VisitHandshake(c, secrets(secret), 0)
			return err
		})
		found, ok := errors.AsType[*ApplicantError](err)
		if noted != nil || err == nil || ok != believed || ok && *found != (ApplicantError{"blue", [32]byte{8}}) {
			t.Errorf("with the secret %q: noted %+v, found %#v", secret, noted, err)
		}
	}
}

func TestAnApplicantNotesOnlyAuthenticatedMembersOfItsCluster(t *testing.T) {
	dial := func(self Identity) (*Dialler, error) {
		return dialApplicant(func(c net.Conn) error {
			_, err := ClientHandshake(c, self, 3)
			return err
		})
	}
	noted, err := dial(member(1))
	wantError(t, "member", err, "has no store yet")
	if noted == nil || *noted != (Dialler{Node: 1, Store: member(1).Store, To: 3, Config: member(1).Config}) {
		t.Errorf("noted %+v", noted)
	}
	wrongSecret, otherCluster := member(1), member(1)
	wrongSecret.Secrets, otherCluster.Cluster = secrets("two"), "green"
	for _, self := range []Identity{wrongSecret, otherCluster} {
		if noted, err := dial(self); noted != nil || err == nil {
			t.Errorf("%+v: noted %+v, %v", self, noted, err)
		}
	}
}
