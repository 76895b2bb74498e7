package storage

import (
	"log/slog"
	"os"
	"testing"
)

func TestAClaimBelongsToOneStoreAndOutlastsDamage(t *testing.T) {
	dir := t.TempDir()
	options := Options{Identity: Identity{Mode: ModeSingle}, Create: true, Logger: slog.New(slog.DiscardHandler), OnFatal: func(err error) { t.Error(err) }}
	s, _, _, err := Open(dir, options)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	after := func(what string, err error, want *Claim) {
		t.Helper()
		got, readErr := s.Claim()
		if err != nil || readErr != nil || (got == nil) != (want == nil) || got != nil && *got != *want {
			t.Fatalf("after %s: %v, %v, %+v", what, err, readErr, got)
		}
	}
	claim := Claim{Node: 2, Store: NewID(), Host: "2001:db8::2", DialledAs: 3}
	file, anothers := s.claimFile(), ClaimFile(dir, NewID())
	after("a claim", s.RecordClaim(claim), &claim)
	after("giving it to another store", os.Rename(file, anothers), nil)
	after("a torn write", os.WriteFile(file, nil, 0o600), &Claim{})
	after("its removal", s.RemoveClaim(), nil)
}
