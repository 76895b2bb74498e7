package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"ticketing/cmd/ticket/internal/exit"
	"ticketing/cmd/ticket/internal/input"
	"ticketing/cmd/ticket/internal/look"
	"ticketing/cmd/ticket/internal/operate"
	"ticketing/cmd/ticket/internal/output"
	"ticketing/cmd/ticket/internal/remote"
	"ticketing/test/kit/need"
)

// fakeMembers serves all hosts but "down" from one listener, and counts the changes
// that reach a leader. The name of a host says how it behaves.
func fakeMembers(t *testing.T, g remote.Globals) (*remote.AdminClient, *atomic.Int32) {
	var changes atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host, _, _ := net.SplitHostPort(r.Host)
		leader, follows := strings.CutPrefix(host, "follows-")
		switch {
		case r.URL.Path == "/status" && follows:
			fmt.Fprintf(w, `{"role":"follower","ready":true,"leader_http":"%s:5280","fingerprint":"false"}`, leader)
		case r.URL.Path == "/status":
			fmt.Fprintf(w, `{"role":"leader","ready":true,"fingerprint":"%t"}`, host == "foreign")
		case r.Method == http.MethodGet:
			fmt.Fprint(w, "[]")
		case follows:
			http.Error(w, "not the leader", http.StatusMisdirectedRequest)
		default:
			if changes.Add(1); host == "crashes" {
				panic(http.ErrAbortHandler)
			}
		}
	}))
	t.Cleanup(server.Close)
	a, err := g.AdminClient(remote.Network{
		Lookup: func(_ context.Context, host string) ([]string, error) {
			if host == "down" {
				return nil, syscall.EHOSTUNREACH
			}
			return []string{"127.0.0.1"}, nil
		},
		Connect: func(context.Context, string, string) (net.Conn, error) {
			return net.Dial("tcp", server.Listener.Addr().String())
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	a.HTTP.Transport.(*http.Transport).Proxy = nil
	return a, &changes
}

func TestCommandsFindAndNameTheirServer(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	force := (&operate.ForceFlags{Key: new(input.Key("k"))}).Run
	locks, status, ready := new(look.LocksFlags).Run, new(operate.StatusFlags).Run, (&operate.StatusFlags{Ready: true}).Run
	for i, c := range []struct {
		run                  func(*remote.AdminClient, *output.Streams) error
		addr, http, wantText string
		changes              int32
	}{
		{force, "a:1", "", "answered by http://a:5280", 1},
		{force, "follows-a:5225", "", "answered by http://a:5280", 1},
		{force, "b:1", "http://follows-a:1/", "answered by http://a:5280", 1},
		{force, "b:1", "down:1 follows-down:1 a:2", "answered by http://a:2", 1},
		{force, "crashes:1 follows-crashes:1", "", "crashes:5280", 1},
		{force, "follows-localhost:1", "", "not the leader", 0},
		{force, "follows-foreign:1", "", "not the leader", 0},
		{force, "down:1", "", "pass it with --http", 0},
		{locks, "down:1 follows-a:1", "", "answered by http://a:5280", 0},
		{locks, "follows-down:1", "", "http://follows-down:5280, whose list may be out of date", 0},
		{status, "b:1", "follows-a:1", " http://follows-a:1\n", 0},
		{status, "down:1 follows-a:1", "", " http://a:5280\n", 0},
		{ready, "down:1 a:1", "", "answered by http://a:5280", 0},
		{new(operate.ReplaceFlags).Run, "a:5225", "", "answered by http://127.0.0.1:5280", 1},
	} {
		a, changes := fakeMembers(t, remote.Globals{Addr: []string{c.addr}, HTTP: []string{c.http}})
		var printed strings.Builder
		out := output.New(&printed, &printed)
		exit.Report(out, c.run(a, out))
		if !strings.Contains(printed.String(), c.wantText) || changes.Load() != c.changes {
			t.Errorf("case %d: %d changes and %q, want %d and %q", i, changes.Load(), &printed, c.changes, c.wantText)
		}
	}
}

func TestTheOnlyServerThatWasMeantIsNotNamed(t *testing.T) {
	t.Parallel()
	for _, g := range []remote.Globals{{Addr: []string{"127.0.0.1:5225"}}, {Addr: []string{"a:5225"}}, {Addr: []string{"b:1"}, HTTP: []string{"a:2"}}} {
		a, _ := fakeMembers(t, g)
		var stdout, stderr strings.Builder
		if err := new(look.LocksFlags).Run(a, output.New(&stdout, &stderr)); err != nil || stderr.Len() > 0 {
			t.Errorf("%v %v: %v, %q", g.Addr, g.HTTP, err, &stderr)
		}
	}
}

// Scripts on a member rely on 127.0.0.1, whatever their --addr.
func TestReplaceStoreAsksTheAddressesOfTheSecretsDirectory(t *testing.T) {
	t.Parallel()
	for addr, want := range map[string]string{"a:5225": "http://a:5280", "down:5225": "http://127.0.0.1:5280"} {
		a, changes := fakeMembers(t, remote.Globals{Addr: []string{addr}, Folder: remote.SecretsFolder{GivesAddresses: true}})
		var printed strings.Builder
		if err := new(operate.ReplaceFlags).Run(a, output.New(&printed, &printed)); err != nil || !strings.Contains(printed.String(), want) || changes.Load() != 1 {
			t.Errorf("%s: %v, %d changes, and %q", addr, err, changes.Load(), &printed)
		}
	}
}
