package memberaddr

import (
	"strings"
	"testing"
)

func TestParseAddress(t *testing.T) {
	both := Addresses{Client: "x:1", Peer: "x:2", TLS: "x:7443", Wire3: "[::1]:7003"}
	for _, c := range []struct {
		text string
		like Addresses
		want string
	}{
		{text: "a.example", want: "a.example:5225,a.example:5226,http=a.example:5280"},
		{text: "192.0.2.1", want: "192.0.2.1:5225,192.0.2.1:5226,http=192.0.2.1:5280"},
		{text: "2001:db8::1", want: "[2001:db8::1]:5225,[2001:db8::1]:5226,http=[2001:db8::1]:5280"},
		{text: "1.2a-3.", want: "1.2a-3.:5225,1.2a-3.:5226,http=1.2a-3.:5280"},
		{text: "[::1]", want: "[::1]:5225,[::1]:5226,http=[::1]:5280"},
		{text: "b", like: both, want: "b:5225,b:5226,http=b:5280,tls=b:7443,wire3=b:7003"},
		{text: "b:1,b:2", like: both, want: "b:1,b:2"},
		{text: "b:1,b:2,wire3=b:5,http=b:3,tls=b:4", want: "b:1,b:2,http=b:3,tls=b:4,wire3=b:5"},
	} {
		if got, err := ParseAddress(c.text, c.like); err != nil || Format(got) != c.want {
			t.Errorf("%s: got %s, %v; want %s", c.text, Format(got), err, c.want)
		}
	}
}

func TestParseAddressRefuses(t *testing.T) {
	for text, want := range map[string]string{
		"":                          "expected a host without a port",
		"a:5225":                    "expected a host without a port",
		"http://a":                  "expected a host without a port",
		"a b":                       "expected a host without a port",
		"192.0.2.256":               "expected a host without a port",
		"192.0.2":                   "expected a host without a port",
		"3":                         "expected a host without a port",
		"a:1,192.0.2.1.:2":          "neither a host name nor",
		"0.0.0.0":                   "others can't dial",
		"a:1,[::]:2":                "others can't dial",
		"a:1,a:1":                   "used twice",
		"a:1,a":                     "missing port",
		"a:1,a:0":                   "a port from 1 to 65535",
		"a:1,a\x1b:2":               "neither a host name nor",
		"2=a:1,a:2":                 "expected a host and a port",
		"a:1,a:2,tls=":              "no address after tls=",
		"a:1,a:2,http=a:3,http=a:4": "may each be given once",
		strings.Repeat("a", 124):    "at most 128 bytes",
	} {
		if _, err := ParseAddress(text, Addresses{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}
