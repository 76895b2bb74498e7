package main

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strconv"
	"time"
)

type heldLock struct {
	Key        string  `json:"key"`
	Token      uint64  `json:"token,string"`
	Owner      uint64  `json:"owner,string"`
	HeldS      float64 `json:"held_s"`
	RemainingS float64 `json:"remaining_s"`
	Waiters    int     `json:"waiters"`
}

// Run lists held keys.
func (f *locksFlags) Run(g *globals, out *output) error {
	query := url.Values{"limit": {strconv.Itoa(f.Limit)}}
	if f.Prefix != "" {
		query.Set("prefix", f.Prefix)
	}
	if f.HeldFor != 0 {
		query.Set("held_for", time.Duration(f.HeldFor).String())
	}
	body, err := g.get("/locks", query)
	if err != nil {
		return err
	}
	if out.json {
		return out.print("%s", body)
	}
	var locks []heldLock
	if err := json.Unmarshal(body, &locks); err != nil {
		return fmt.Errorf("unexpected response from %s (is it ticketd?): %w", g.HTTP, err)
	}
	var t table
	t.add(bold, "KEY", "TOKEN", "OWNER", "HELD", "LEFT", "WAITERS")
	for _, l := range locks {
		seen := plain
		if l.RemainingS == 0 {
			seen = dim // expired, and not requested since
		}
		t.add(seen, printable(l.Key), strconv.FormatUint(l.Token, 10), strconv.FormatUint(l.Owner, 10),
			fmt.Sprintf("%.1fs", l.HeldS), fmt.Sprintf("%.1fs", l.RemainingS), strconv.Itoa(l.Waiters))
	}
	return t.write(out)
}

// printable quotes a key that contains control characters.
func printable(key string) string {
	if quoted := strconv.Quote(key); quoted[1:len(quoted)-1] != key {
		return quoted
	}
	return key
}
