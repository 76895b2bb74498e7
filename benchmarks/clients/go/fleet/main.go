// Command fleet runs the idle holders of the benchmark, and answers each line of its input with a line of JSON.
// For the first, "CLIENTS SECONDS", it makes separate clients that each take a lock, until it reaches either limit.
// For each further one, "SECONDS", it counts the locks that are lost, and the others that have less than that time left.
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
	flag.Parse()
	var clients int
	var seconds float64
	if _, err := fmt.Scan(&clients, &seconds); err != nil {
		log.Fatal(err)
	}
	const connectors = 16 // one that waits for each grant cannot keep up the rate
	f, err := fleet.Start(context.Background(), fleet.Config{
		Addrs:   strings.Split(os.Getenv("TICKET_ADDR"), ","),
		Options: []client.Option{client.WithCAFile(os.Getenv("TICKET_TLS_CA")), client.WithSecretFile(os.Getenv("TICKET_AUTH_TOKEN_FILE"))},
		Clients: clients, Connectors: connectors, ConnectFor: duration(seconds), SpreadOver: *spread, Lease: client.DefaultLease,
	})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("{\"clients\": %d}\n", f.Started.Clients)
	for {
		if _, err := fmt.Scan(&seconds); err != nil {
			return
		}
		lost, behind := f.Census(duration(seconds))
		fmt.Printf("{\"lost\": %d, \"behind\": %d}\n", lost, behind)
	}
}

func duration(seconds float64) time.Duration { return time.Duration(seconds * float64(time.Second)) }
