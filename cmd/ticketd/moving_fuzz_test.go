package main

import (
	"strconv"
	"strings"
	"testing"

	"ticketing/consensus"
	"ticketing/internal/memberaddr"
)

// FuzzPeers: each value of --peer that is accepted gives the member that it names a peer address
// on the host that it names.
func FuzzPeers(f *testing.F) {
	f.Add("1=10.0.0.1:5226", "2=locks-1.locks")
	f.Add("3=[::1]", "7=a:1,a:2,http=a:3")
	f.Add("2=a", "02=b")
	f.Add("0=a", "2=")
	f.Fuzz(func(t *testing.T, first, second string) {
		values := []string{first, second}
		peers, err := readPeers(values, consensus.Addresses{TLS: "other:5227"})
		if err != nil {
			if !strings.HasPrefix(err.Error(), "--peer ") {
				t.Errorf("%q: the error does not name the flag: %v", values, err)
			}
			return
		}
		if len(peers) != len(values) {
			t.Fatalf("%q is read as %+v", values, peers)
		}
		for _, value := range values {
			number, address, _ := strings.Cut(value, "=")
			n, _ := strconv.Atoi(number)
			peer := peers[consensus.NodeID(n)].Peer
			implied, _ := memberaddr.WithPort(address, memberaddr.PeerPort)
			if n < 1 || n > consensus.MaxMembers || memberaddr.CheckOne(peer) != nil || peer != implied && !strings.Contains(address, peer) {
				t.Errorf("%q is read as %+v", values, peers)
			}
		}
	})
}
