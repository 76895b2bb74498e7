// Command fleet is the Go client's program for the benchmark's fleets, which benchmarks/clients/README.md
// describes. It is also built against the client of release 1.2.0.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"ticketing/benchmarks/fleet"
	"ticketing/client"
)

func main() {
	spread := flag.Duration("spread", 0, "connect the clients at an even rate in this time")
	callerEvery := flag.Int("caller-every", 0, "every so many clients also take a free key each second")
	flag.Parse()
	var clients int
	var seconds float64
	if _, err := fmt.Scan(&clients, &seconds); err != nil {
		log.Fatal(err)
	}
	connectors := 1
	switch {
	case *spread > 0:
		connectors = 16 // one that waits for each grant cannot keep up the rate
	case *callerEvery > 0:
		connectors = 4 // these fleets are the largest, and one would not connect them in time
	}
	f, err := fleet.Start(context.Background(), fleet.Config{
		Addrs:   strings.Split(os.Getenv("TICKET_ADDR"), ","),
		Options: []client.Option{client.WithCAFile(os.Getenv("TICKET_TLS_CA")), client.WithSecretFile(os.Getenv("TICKET_AUTH_TOKEN_FILE"))},
		Clients: clients, Connectors: connectors, ConnectFor: duration(seconds), SpreadOver: *spread, Lease: client.DefaultLease,
		CallerEvery: *callerEvery,
	})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("{\"clients\": %d}\n", f.Started.Clients)
	for {
		if _, err := fmt.Scan(&seconds); err != nil {
			return
		}
		lost, behind, dials := f.Census(duration(seconds))
		fmt.Printf("{\"lost\": %d, \"behind\": %d, \"dials\": %d, \"pairs\": %d}\n", lost, behind, dials, f.Pairs())
	}
}

func duration(seconds float64) time.Duration { return time.Duration(seconds * float64(time.Second)) }
