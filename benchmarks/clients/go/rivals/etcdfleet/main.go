// Command etcdfleet is etcd's program for the benchmark's idle holders: separate clients that each keep a session
// alive and hold a mutex. benchmarks/clients/README.md describes its input and output.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"

	"ticketing/benchmarks/clients/go/load"
)

// leaseSeconds is the default of this project's client. Both clients renew after a third of it.
const leaseSeconds = 30

func main() {
	spread := flag.Duration("spread", 0, "connect the clients at an even rate in this time")
	flag.Parse()
	var clients int
	var seconds float64
	if _, err := fmt.Scan(&clients, &seconds); err != nil {
		log.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(seconds*float64(time.Second)))
	defer cancel()
	addrs := strings.Split(os.Getenv("TICKET_ADDR"), ",")
	sessions := make([]*concurrency.Session, clients)
	err := load.InParallel(clients, func(i int) (err error) {
		time.Sleep(*spread * time.Duration(i) / time.Duration(clients))
		sessions[i], err = hold(ctx, addrs[i%len(addrs)], load.Key(i))
		return err
	})()
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("{\"clients\": %d}\n", clients)
	for {
		if _, err := fmt.Scan(&seconds); err != nil {
			return
		}
		fmt.Printf("{\"lost\": %d}\n", lost(sessions))
	}
}

// connecting keeps a slow machine from being overrun by the clients that are due.
var connecting = make(chan struct{}, 16)

func hold(ctx context.Context, addr, key string) (*concurrency.Session, error) {
	connecting <- struct{}{}
	defer func() { <-connecting }()
	c, err := etcd.New(etcd.Config{Endpoints: []string{addr}, Logger: zap.NewNop()}) // a logger for each would take much memory
	if err != nil {
		return nil, err
	}
	session, err := concurrency.NewSession(c, concurrency.WithTTL(leaseSeconds))
	if err != nil {
		return nil, err
	}
	return session, concurrency.NewMutex(session, key).Lock(ctx)
}

func lost(sessions []*concurrency.Session) (count int) {
	for _, session := range sessions {
		select {
		case <-session.Done():
			count++
		default:
		}
	}
	return count
}
