package main

import (
	"testing"

	"ticketing/server/servertest"
	"ticketing/test/kit/cluster"
)

// serve starts a server for one test, inside this process. The result has only its addresses.
func serve(t *testing.T) *cluster.Server {
	t.Helper()
	s := servertest.Start(t)
	return &cluster.Server{Addr: s.Addrs()[0], HTTP: s.HTTPAddrs()[0]}
}
