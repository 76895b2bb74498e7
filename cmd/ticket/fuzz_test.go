package main

import (
	"net/url"
	"testing"
	"time"

	"ticketing/client"
	"ticketing/internal/connection"
)

// FuzzServerAddress: what --http accepts is a URL that names the same server when it is used.
func FuzzServerAddress(f *testing.F) {
	for _, text := range []string{"127.0.0.1:5280", "https://locks.example/status?x", "[fe80::1%eth0]:5280", "http://u:p@a", "a:0", "[::%\x81]"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		server, err := connection.ParseServer("http", text)
		if err != nil {
			return
		}
		if used, err := url.Parse(server.String()); err != nil || *used != server || server.Host == "" {
			t.Errorf("%q is %#v, which is used as %#v, %v", text, server, used, err)
		}
	})
}

// FuzzDurations: the three kinds of flag agree wherever their ranges overlap.
func FuzzDurations(f *testing.F) {
	for _, text := range []string{"90", " 500ms\r", "forever", "49d", "50d", "18446744073709551616", "-1", "1e3"} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		var plain duration
		var wait waitTime
		var lease leaseTime
		plainErr, waitErr, leaseErr := plain.UnmarshalText(text), wait.UnmarshalText(text), lease.UnmarshalText(text)
		d := time.Duration(plain)
		if isLease := plainErr == nil && d >= client.MinLease && d <= client.MaxLease; isLease != (leaseErr == nil) || isLease && time.Duration(lease) != d {
			t.Errorf("%q is %v, %v, but as a lease %v, %v", text, d, plainErr, time.Duration(lease), leaseErr)
		}
		want := min(d, forever)
		if plainErr != nil {
			want = forever
		}
		if plainErr == nil && waitErr != nil || waitErr == nil && time.Duration(wait) != want {
			t.Errorf("%q is %v, %v, but as a wait %v, %v", text, d, plainErr, time.Duration(wait), waitErr)
		}
	})
}
