package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log"
	"net"
	"time"

	"github.com/bsm/redislock"
	"github.com/redis/go-redis/v9"
)

const (
	// primaryName is what the Sentinels call the primary.
	primaryName  = "locks"
	redisTimeout = 500 * time.Millisecond
	// replicaTimeout leaves time for the answer of WAIT to arrive.
	replicaTimeout = 400 * time.Millisecond
	// validity is how long a holder trusts a lease after asking for it. The margin keeps a late timer from causing an overlap.
	validity = lease * 99 / 100
)

// redisLocker is redislock, with the renewal that this library leaves to the application.
type redisLocker struct{ locks *redislock.Client }

func connectDefaultRedis(sentinels []string) (locker, error) {
	c := redis.NewFailoverClient(&redis.FailoverOptions{MasterName: primaryName, SentinelAddrs: sentinels})
	return redisLocker{redislock.New(c)}, nil
}

func connectRedis(sentinels []string) (locker, error) {
	c := redis.NewFailoverClient(&redis.FailoverOptions{
		MasterName:    primaryName,
		SentinelAddrs: sentinels,
		ReadTimeout:   redisTimeout,
		WriteTimeout:  redisTimeout,
		// DialTimeout would also bound the search for the primary, which must outlast a silent Sentinel.
		Dialer: (&net.Dialer{Timeout: redisTimeout}).DialContext,
		// The locker retries. The client's own retries would only keep it longer at a silent Sentinel.
		MaxRetries:    -1,
		DialerRetries: 1,
	})
	return redisLocker{redislock.New(replicated{c})}, nil
}

// replicated fails a script unless a replica confirms it.
type replicated struct{ *redis.Client }

func (r replicated) Eval(ctx context.Context, script string, keys []string, args ...any) *redis.Cmd {
	pipe := r.Pipeline()
	return confirm(ctx, pipe, pipe.Eval(ctx, script, keys, args...))
}

func (r replicated) EvalSha(ctx context.Context, hash string, keys []string, args ...any) *redis.Cmd {
	pipe := r.Pipeline()
	return confirm(ctx, pipe, pipe.EvalSha(ctx, hash, keys, args...))
}

// confirm sends WAIT in the script's pipeline, because it covers only the writes of its own connection.
func confirm(ctx context.Context, pipe redis.Pipeliner, script *redis.Cmd) *redis.Cmd {
	wait := pipe.Do(ctx, "WAIT", 1, replicaTimeout.Milliseconds())
	_, _ = pipe.Exec(ctx) // each command has its own error
	if replicas, err := wait.Int(); err != nil {
		script.SetErr(err)
	} else if replicas == 0 {
		script.SetErr(errors.New("no replica has confirmed the write"))
	}
	return script
}

func (l redisLocker) do(key string, work func(context.Context)) error {
	lock, asked := l.obtain(key)
	held, lose := context.WithCancel(context.Background())
	go renew(held, lose, lock, asked)
	work(held)
	lose()
	for {
		err := lock.Release(context.Background())
		if err == nil || errors.Is(err, redislock.ErrLockNotHeld) {
			return nil
		}
		log.Printf("release %s: %v", key, err)
		time.Sleep(retryPause)
	}
}

// obtain polls for key. All attempts have one token, so a grant whose answer is lost does not block the key for a lease.
func (l redisLocker) obtain(key string) (_ *redislock.Lock, asked time.Time) {
	options := &redislock.Options{Token: rand.Text()}
	for {
		asked = time.Now()
		lock, err := l.locks.Obtain(context.Background(), key, lease, options)
		// After a slow answer, little of the lease is certain. Asking again renews it.
		if err == nil && time.Since(asked) < renewalPeriod {
			return lock, asked
		}
		if err != nil && !errors.Is(err, redislock.ErrNotObtained) {
			log.Printf("obtain %s: %v", key, err)
		}
		time.Sleep(retryPause)
	}
}

// renew keeps lock until held ends. It calls lose if the lock is gone, or no renewal succeeds in time.
func renew(held context.Context, lose func(), lock *redislock.Lock, asked time.Time) {
	expiry := time.AfterFunc(validity-time.Since(asked), lose)
	defer expiry.Stop()
	pause := renewalPeriod - time.Since(asked)
	for {
		select {
		case <-held.Done():
			return
		case <-time.After(pause):
		}
		asked = time.Now()
		switch err := lock.Refresh(held, lease, nil); {
		case err == nil:
			expiry.Reset(validity - time.Since(asked))
			pause = renewalPeriod - time.Since(asked)
		case errors.Is(err, redislock.ErrNotObtained):
			lose()
		default:
			log.Printf("renew %s: %v", lock.Key(), err)
			pause = retryPause
		}
	}
}

// redisPrimary fails unless each Sentinel has found the others and the replicas, since a fault before that would be unfair.
func redisPrimary(sentinels []string) (addr string, err error) {
	others := fmt.Sprint(len(sentinels) - 1)
	for _, sentinel := range sentinels {
		c := redis.NewSentinelClient(&redis.Options{Addr: sentinel})
		defer c.Close()
		primary, err := c.Master(context.Background(), primaryName).Result()
		if err != nil {
			return "", err
		}
		if primary["num-slaves"] != others || primary["num-other-sentinels"] != others {
			return "", fmt.Errorf("the Sentinel at %s is not ready for a failover: %v", sentinel, primary)
		}
		addr = net.JoinHostPort(primary["ip"], primary["port"])
	}
	return addr, nil
}
