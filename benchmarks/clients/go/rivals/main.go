// Command rivals makes the runs of the Go client's benchmark with another lock library, in its
// default settings. It has its own module, so that the project does not depend on those.
package main

import (
	"context"
	"errors"
	"time"

	"github.com/bsm/redislock"
	"github.com/redis/go-redis/v9"
	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"ticketing/benchmarks/clients/go/load"
)

// lease is the default of this project's client.
const lease = 30 * time.Second

func main() {
	load.Main(map[string]func(load.Run) (load.Figures, error){"redislock": redisPairs, "etcd": etcdPairs})
}

func redisPairs(r load.Run) (load.Figures, error) {
	clients := make([]*redislock.Client, r.Clients)
	for i := range clients {
		c := redis.NewClient(&redis.Options{Addr: r.Addrs[0]})
		defer c.Close()
		clients[i] = redislock.New(c)
	}
	return r.Pairs(func(ctx context.Context, goroutine int, key string, granted func()) error {
		lock, err := clients[goroutine%len(clients)].Obtain(ctx, key, lease, nil)
		if err != nil {
			return err
		}
		granted()
		return lock.Release(ctx)
	})
}

// etcdPairs gives each goroutine a session, because the mutexes of one do not exclude each other.
// Making the sessions is not measured.
func etcdPairs(r load.Run) (load.Figures, error) {
	c, err := etcd.New(etcd.Config{Endpoints: r.Addrs})
	if err != nil {
		return load.Figures{}, err
	}
	defer c.Close()
	sessions := make([]*concurrency.Session, r.Goroutines)
	err = load.InParallel(r.Goroutines, func(goroutine int) (err error) {
		sessions[goroutine], err = concurrency.NewSession(c)
		return err
	})()
	if err != nil {
		return load.Figures{}, err
	}
	got, err := r.Pairs(func(ctx context.Context, goroutine int, key string, granted func()) error {
		mutex := concurrency.NewMutex(sessions[goroutine], key)
		if err := mutex.Lock(ctx); err != nil {
			return err
		}
		granted()
		return mutex.Unlock(ctx)
	})
	// Otherwise the leases would expire during a later run, and slow it down.
	closed := load.InParallel(r.Goroutines, func(goroutine int) error { return sessions[goroutine].Close() })
	return got, errors.Join(err, closed())
}
