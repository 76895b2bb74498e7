package external

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"ticketing/internal/connection"
	"ticketing/jepsen/record"
	"ticketing/test/kit/cluster"
	"ticketing/test/model/history"
)

func executable(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "my file")
	if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
		t.Fatal(err)
	}
	return path
}

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestScript(t *testing.T) {
	s := Script{
		Path: executable(t, "#!/bin/sh\necho $2 $WHERE; test $1 = heal\n"), Log: filepath.Join(t.TempDir(), "log"),
		Env: func() []string { return []string{"WHERE=here"} },
	}
	ctx := t.Context()
	_, err := s.Call(ctx, "inject", 2, 1)
	wantError(t, err, "inject 2: exit status 1")
	_, err = s.Call(ctx, "heal", 2, 1)
	if log, _ := os.ReadFile(s.Log); err != nil || string(log) != "--- inject 2\n2 here\n--- heal 2\n2 here\n" {
		t.Errorf("%v\n%s", err, log)
	}
}

func TestTheErrorOfAScriptEndsWithItsMessage(t *testing.T) {
	log := filepath.Join(t.TempDir(), "log")
	for _, c := range []struct{ script, want string }{
		{"echo cannot start it >&2", "ends with:\n    cannot start it"},
		{"true", log}, // the output of the call before is not this one's
		{"seq 10000", "ends with:\n    9996\n    9997\n    9998\n    9999\n    10000"},
	} {
		s := Script{Path: executable(t, "#!/bin/sh\n"+c.script+"; exit 1\n"), Log: log, Env: func() []string { return nil }}
		if _, err := s.Call(t.Context(), "heal", 1, 1); err == nil || !strings.HasSuffix(err.Error(), c.want) {
			t.Errorf("%s: got %v, want the end %q", c.script, err, c.want)
		}
	}
}

func TestAScriptDescribesOnlyItsPresentFault(t *testing.T) {
	s := Script{
		Path: executable(t, "#!/bin/sh\necho no fault: here; [ $2 = 3 ] || echo fault: number $2 hits node $JEPSEN_LEADER\n"),
		Log:  filepath.Join(t.TempDir(), "log"), Env: func() []string { return nil },
	}
	for i, want := range []string{"number 1 hits node 5", "number 2 hits node 5", ""} {
		if got, err := s.Call(t.Context(), "inject", i+1, 5); got != want || err != nil {
			t.Errorf("got %q and %v, want %q", got, err, want)
		}
	}
}

func TestWorkloadHistory(t *testing.T) {
	const grant = `echo '{"client":0,"conn":0,"kind":"acquire","key":"k","lease":5,"call":1,"return":2,"outcome":"A","token":"7"}'`
	for script, want := range map[string]string{
		grant:                  "",
		grant + "; exit 3":     "exit status 3",
		grant + "; echo hello": "workload.jsonl:2:",
		"true":                 "no grant",
		strings.Replace(grant, "2", "9000000000000000", 1): "in the future",
	} {
		w, err := StartWorkload(executable(t, "#!/bin/sh\n"+script), t.TempDir(), time.Now(), nil)
		if err != nil {
			t.Fatal(err)
		}
		<-w.process.Ended()
		r := &record.Run{Ops: []record.Op{{Op: history.Op{Client: 4, Conn: 8}}}}
		if err := w.Finish(r); want != "" {
			wantError(t, err, want)
			if len(r.Ops) != 1 {
				t.Errorf("%s: its requests were added", script)
			}
		} else if o := r.Ops[len(r.Ops)-1]; err != nil || o.Client != 5 || o.Conn != 9 || o.Workload != "my file" {
			t.Errorf("%+v, %v", o, err)
		}
	}
}

func TestMalformedMembers(t *testing.T) {
	for list, want := range map[string]string{
		"1=a:1": "three or five", "1=a:1,2=a:2,2=a:3": "once", "1=a:1,2=a:2,4=a:3": "once",
		"1=a:1,a:2,a:3": "is not N=", "1=a:1,2=a:2,3=ftp://a:3": "is not N=", "1=a:1,2=a:2,3=a:3/a:4": "all members",
		"a,": "is not HOST", "a:1/a:2": "is not HOST", "::1": "is not HOST", "https://": "is not HOST",
	} {
		_, err := ParseMembers(list)
		wantError(t, err, want)
	}
}

func TestAMemberWithoutAPortHasTheUsualOne(t *testing.T) {
	got, err := ParseMembers("a,https://b/,[::1],c:1")
	if want := []Member{{HTTP: "a:5280"}, {HTTP: "https://b:5280"}, {HTTP: "[::1]:5280"}, {HTTP: "c:1"}}; !slices.Equal(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestAttach(t *testing.T) {
	secret := executable(t, "the secret of the clients")
	token := executable(t, "the-token-of-the-admin")
	attach := func(members []Member, secret, token string) (*Cluster, error) {
		files := connection.Files{ClientSecret: secret, AdminSecret: token}
		return Attach(t.Context(), Options{Members: members, Files: files, Note: func(text string) { t.Log(text) }})
	}
	own := cluster.ForTest(t, cluster.Options{
		Nodes: 3, Wire3: true,
		Args: []string{"--auth-token-file", secret, "--admin-token-file", token},
	})
	var m []Member
	for i, wire3 := range own.AddrsWire3() {
		m = append(m, Member{Node: i + 1, HTTP: own.HTTP(i + 1), Wire3: wire3})
	}
	started := own.StartAll()
	c, err := attach(m, secret, token)
	if err := errors.Join(started, err); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Leader(t.Context()); err != nil || c.Addr(2) != own.Addrs()[1] {
		t.Errorf("%v; node 2 is at %s", err, c.Addr(2))
	}
	_, err = attach([]Member{m[0], m[2], m[1]}, secret, token)
	wantError(t, err, "it is node 3 of 3")
	_, err = attach([]Member{{Node: 1, HTTP: m[0].HTTP, Wire3: m[1].Wire3}, m[1], m[2]}, secret, token)
	wantError(t, err, "another node")
	_, err = attach(m, secret, "")
	wantError(t, err, "401")
	_, err = attach(m, "", token)
	wantError(t, err, "secret was rejected")
	if _, err := attach(m, executable(t, `"the secret of the clients"`), executable(t, "the-token-of-the-admin ")); err != nil {
		t.Errorf("other spellings of the secrets: %v", err)
	}
}

// The context has ended, so nothing is dialled.
func TestASecretGoesToAnotherMachineInClearOnlyWithHTTPWritten(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for address, isWithheld := range map[string]bool{"192.0.2.1:5280": true, "http://192.0.2.1:5280": false, "localhost:5280": false} {
		a, err := newAttacher(Options{Members: []Member{{HTTP: address}}, Files: connection.Files{AdminSecret: executable(t, "root")}})
		if err != nil {
			t.Fatal(err)
		}
		servers, _ := a.givenServers()
		if _, err := a.status(ctx, servers[0]); errors.As(err, new(connection.WithheldError)) != isWithheld {
			t.Errorf("%s: %v", address, err)
		}
	}
}
