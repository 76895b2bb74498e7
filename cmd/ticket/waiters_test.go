package main

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"
	"time"

	"ticketing/client"
)

func TestOneKeysHoldersAndWaitersAreListed(t *testing.T) {
	t.Parallel()
	s := serve(t)
	for _, key := range []string{"report", "report/2", "quiet"} {
		take(t, s, key, time.Second, time.Hour)
	}
	c, err := client.New([]string{s.Addr})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	waiting := 0
	queue := func(key string, options ...client.AcquireOption) {
		go c.Acquire(t.Context(), key, options...)
		for waiting++; t.Context().Err() == nil; {
			var all []queued
			stdout, _ := wantCode(t, ticket(t, s, "waiters", "--json"), 0)
			if err := json.Unmarshal([]byte(stdout), &all); err != nil {
				t.Fatal(err)
			}
			if len(all) == waiting {
				return
			}
		}
	}
	queue("report/2", client.WithNote("other"))
	queue("report", client.WithNote("first job"))
	queue("report", client.WithNote("second"), client.Shared(), client.WithWait(time.Hour))

	const header = `KEY +POSITION +WAITED +LEFT +LIMIT +KEYS +WAITER\n`
	const report = `report +1 +\S+s +forever +1 +1 +first job\nreport +2 +\S+s +\d+\.\ds +shared +1 +second\n`
	for args, want := range map[string]string{
		"waiters":             header + report + `report/2 +1 .* other\n`,
		"waiters report":      header + report,
		"waiters quiet":       header,
		"waiters free --json": `\[\]\n`,
		"locks report":        `KEY .*\nreport .*\n`,
		"locks free --json":   `\[\]\n`,
	} {
		if stdout, _ := wantCode(t, ticket(t, s, strings.Fields(args)...), 0); !regexp.MustCompile("^" + want + "$").MatchString(stdout) {
			t.Errorf("ticket %s printed:\n%s", args, stdout)
		}
	}
	for _, command := range []string{"locks", "waiters"} {
		wantCode(t, ticket(t, s, command, ""), exitUsage) // an unset variable must not list all keys
	}
}
