package server

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"ticketing/internal/api"
	"ticketing/proto"
	"ticketing/test/kit/need"
	"ticketing/test/kit/rawclient"
)

// The hosts are the callers of a gateway, which needs no connection for each.
func TestTheHostAndPrefixOfALeakAreFoundAmongAHundredThousandHolders(t *testing.T) {
	need.Slow(t)
	const hosts, perWrite, heavy = 100_000, 1000, "192.0.2.7"
	s := start(t, inMemory())
	must(t)(s.connect().Ask(acquire(0, 600, 1, "first"))) // the rules are active from now on
	nc, err := s.backend.Dial(t.Context(), 1)
	if err != nil {
		t.Fatal(err)
	}
	gateway, err := rawclient.Open(nc, "")
	if err != nil {
		t.Fatal(err)
	}
	defer gateway.Close()
	for first := 0; first < hosts; first += perWrite {
		var frames []byte
		ask := func(address, key string) {
			frames = append(proto.AppendCaller(frames, &proto.Caller{Address: address}), acquire(0, 600, 1, key)...)
		}
		for i := first; i < first+perWrite; i++ {
			if ask(fmt.Sprintf("[2001:db8::%x:%x]:1", i>>16, i&0xffff), fmt.Sprint("light/", i)); i%10 == 0 {
				ask(heavy+":1", fmt.Sprint("heavy/", i))
			}
		}
		if _, err := gateway.Write(frames); err != nil {
			t.Fatal(err)
		}
		for range perWrite + perWrite/10 {
			must(t)(gateway.Next())
		}
	}
	u := getJSON[api.Usage](s, "/usage?limit=5")
	if len(u.Hosts) != 5 || u.Hosts[0].Host != heavy || u.Hosts[0].Keys != hosts/10 || u.Names[0].Keys != 1+hosts+hosts/10 ||
		!u.PrefixesEstimated || u.Prefixes[1].Prefix != "heavy/" || u.Prefixes[1].Keys < hosts/10*8/10 || u.Prefixes[1].Keys > hosts/10*12/10 {
		t.Errorf("%+v", u)
	}
	if _, page := s.get("/metrics"); strings.Contains(page, heavy) || strings.Contains(page, "2001:") {
		t.Error("the metrics name a host")
	}
	if code, _ := s.get("/usage?sort=held"); code != http.StatusBadRequest {
		t.Errorf("an order of locks: %d", code)
	}
}
