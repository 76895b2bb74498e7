package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"strconv"
	"time"

	"github.com/bsm/redislock"
	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"

	"ticketing/benchmarks/clients/go/load"
)

// replicaTimeoutMillis bounds a WAIT. It is below go-redis's timeout for a reply, so that the error names the cause.
const replicaTimeoutMillis = 2000

// longestBackOff bounds the random pause before a held key is tried again. It is long, so that the attempts
// take little processor time from the holder.
const longestBackOff = 100 * time.Millisecond

const compareAndDelete = `if redis.call("get",KEYS[1]) == ARGV[1] then return redis.call("del",KEYS[1]) else return 0 end`

// newGoRedis makes a client for the first address, which is the primary's.
func newGoRedis(r load.Run) *redis.Client {
	options := &redis.Options{Addr: r.Addrs[0]}
	if r.CAFile != "" {
		options.TLSConfig = trusting(r.CAFile)
	}
	return redis.NewClient(options)
}

// trusting ends the program if the file has no certificate.
func trusting(caFile string) *tls.Config {
	text, err := os.ReadFile(caFile)
	authorities := x509.NewCertPool()
	if !authorities.AppendCertsFromPEM(text) {
		log.Fatalf("no certificate in %s: %v", caFile, err)
	}
	return &tls.Config{RootCAs: authorities}
}

func redislockPairs(r load.Run) (load.Figures, error) {
	clients := make([]*redislock.Client, r.Clients)
	for i := range clients {
		c := newGoRedis(r)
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

// replicatedPairs counts a command as done when one replica has it. WAIT goes in the same write as
// the command, so that it costs the client no further round trip.
func replicatedPairs(r load.Run) (load.Figures, error) {
	return goRedisPairs(r, func(ctx context.Context, c *redis.Client, words []any) (any, error) {
		pipeline := c.Pipeline()
		reply := pipeline.Do(ctx, words...)
		replicas := pipeline.Do(ctx, "WAIT", 1, replicaTimeoutMillis)
		if _, err := pipeline.Exec(ctx); err != nil {
			return nil, err
		}
		if replicas.Val() == int64(0) {
			return nil, fmt.Errorf("no replica has confirmed %s within %d ms", words[0], replicaTimeoutMillis)
		}
		return reply.Val(), nil
	})
}

func unreplicatedPairs(r load.Run) (load.Figures, error) {
	return goRedisPairs(r, func(ctx context.Context, c *redis.Client, words []any) (any, error) {
		return c.Do(ctx, words...).Result()
	})
}

func goRedisPairs(r load.Run, send func(ctx context.Context, c *redis.Client, words []any) (any, error)) (load.Figures, error) {
	clients := make([]*redis.Client, r.Clients)
	for i := range clients {
		clients[i] = newGoRedis(r)
		defer clients[i].Close()
	}
	return commandPairs(r, func(ctx context.Context, goroutine int, command ...string) (any, error) {
		words := make([]any, len(command))
		for i, word := range command {
			words[i] = word
		}
		return send(ctx, clients[goroutine%len(clients)], words)
	})
}

// rueidisPairs uses a client that, like ours, sends the commands of concurrent callers together.
func rueidisPairs(r load.Run) (load.Figures, error) {
	clients := make([]rueidis.Client, r.Clients)
	for i := range clients {
		c, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: r.Addrs[:1]})
		if err != nil {
			return load.Figures{}, err
		}
		defer c.Close()
		clients[i] = c
	}
	return commandPairs(r, func(ctx context.Context, goroutine int, command ...string) (any, error) {
		c := clients[goroutine%len(clients)]
		return c.Do(ctx, c.B().Arbitrary(command[0]).Args(command[1:]...).Build()).ToAny()
	})
}

// sendFunc sends a command through the client of a goroutine, and returns the reply. A null reply is an error.
type sendFunc func(ctx context.Context, goroutine int, command ...string) (reply any, err error)

// commandPairs takes the cheapest lock that Redis has, without a lock library.
func commandPairs(r load.Run, send sendFunc) (load.Figures, error) {
	releaseCommand, err := chooseRelease(r)
	if err != nil {
		return load.Figures{}, err
	}
	leaseMillis := strconv.FormatInt(lease.Milliseconds(), 10)
	return r.Pairs(func(ctx context.Context, goroutine int, key string, granted func()) error {
		owner := strconv.FormatUint(rand.Uint64(), 16)
		for {
			_, err := send(ctx, goroutine, "SET", key, owner, "NX", "PX", leaseMillis)
			if err == nil {
				break
			}
			if !errors.Is(err, redis.Nil) {
				return fmt.Errorf("acquire %s: %w", key, err)
			}
			time.Sleep(rand.N(longestBackOff))
		}
		granted()
		deleted, err := send(ctx, goroutine, releaseCommand(key, owner)...)
		if err != nil {
			return fmt.Errorf("release %s: %w", key, err)
		}
		if deleted != int64(1) {
			return fmt.Errorf("release %s: it was not held", key)
		}
		return nil
	})
}

// chooseRelease prefers DELEX, which is faster than a script, but which older servers lack.
func chooseRelease(r load.Run) (command func(key, owner string) []string, err error) {
	ctx := context.Background()
	c := newGoRedis(r)
	defer c.Close()
	if c.Do(ctx, "DELEX", load.Key(0), "IFEQ", "nobody").Err() == nil {
		return func(key, owner string) []string { return []string{"DELEX", key, "IFEQ", owner} }, nil
	}
	digest, err := c.ScriptLoad(ctx, compareAndDelete).Result()
	if err != nil {
		return nil, fmt.Errorf("load the script that releases a lock: %w", err)
	}
	return func(key, owner string) []string { return []string{"EVALSHA", digest, "1", key, owner} }, nil
}
