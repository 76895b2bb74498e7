package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"ticketing/internal/api"
)

// status fetches /status.
func (s *process) status() api.Status {
	s.t.Helper()
	code, body := s.get("/status")
	var got api.Status
	if err := json.Unmarshal([]byte(body), &got); err != nil || code != http.StatusOK {
		s.t.Fatalf("status %d, %q: %v", code, body, err)
	}
	return got
}

// waitFor waits until a field of /status has that value.
func (s *process) waitFor(field string, want int) {
	s.t.Helper()
	for end := time.Now().Add(patience); ; time.Sleep(2 * time.Millisecond) {
		_, body := s.get("/status")
		if strings.Contains(body, fmt.Sprintf("%q: %d,", field, want)) {
			return
		}
		if time.Now().After(end) {
			s.t.Fatalf("%s is not %d: %s", field, want, body)
		}
	}
}

// --admin-token-file protects everything but the probes.
func TestAnAdminSecretProtectsAllButTheProbes(t *testing.T) {
	file := t.TempDir() + "/secrets"
	write(t, file, "one\r\ntwo\n")
	s := serve(t, "--memory", "--admin-token-file", file, "--pprof")
	for _, tc := range []struct {
		path, header string
		want         int
	}{
		{"/healthz", "", 200}, {"/readyz", "", 200},
		{"/status", "", 401}, {"/status", "Bearer three", 401}, {"/status", "one", 401}, {"/status", "Bearer ", 401},
		{"/status", "Bearer one", 200}, {"/metrics", "Bearer two", 200}, {"/locks", "", 401},
		{"/debug/pprof/", "", 401}, {"/debug/pprof/", "Bearer one", 200},
	} {
		r, _ := http.NewRequest("GET", "http://"+s.HTTP+tc.path, nil)
		r.Header.Set("Authorization", tc.header)
		answer, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		answer.Body.Close()
		if answer.StatusCode != tc.want {
			t.Errorf("%s with %q: %d", tc.path, tc.header, answer.StatusCode)
		}
	}
}
