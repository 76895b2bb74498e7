package client_test

import (
	"context"
	"fmt"
	"log"
	"sync"
	"sync/atomic"

	"ticketing/client"
)

// mutex implements sync.Locker with a distributed lock. A Locker has no way to
// report errors, so mutex panics if it cannot acquire the lock, and exits the
// program if it loses it.
type mutex struct {
	client *client.Client
	key    string
	unlock func()
}

// Lock waits for the lock without a time limit. The client renews it.
func (m *mutex) Lock() {
	lock, err := m.client.Acquire(context.Background(), m.key)
	if err != nil {
		panic(fmt.Errorf("%s: %w", m.key, err))
	}
	var unlocked atomic.Bool
	go func() {
		if <-lock.Lost(); !unlocked.Load() {
			log.Fatalf("%s: %v", m.key, lock.Err())
		}
	}()
	m.unlock = func() {
		unlocked.Store(true)
		if err := lock.Release(context.Background()); err != nil {
			log.Printf("%s: %v", m.key, err) // the lease will expire
		}
	}
}

// Unlock releases the lock.
func (m *mutex) Unlock() {
	unlock := m.unlock
	m.unlock = nil
	unlock()
}

// A sync.Locker that locks out other processes as well.
func Example_locker() {
	c, err := client.Dial(context.Background(), servers())
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	counter := 0
	var processes sync.WaitGroup
	for range 4 {
		processes.Go(func() {
			var locker sync.Locker = &mutex{client: c, key: "counter"}
			for range 10 {
				locker.Lock()
				counter++
				locker.Unlock()
			}
		})
	}
	processes.Wait()
	fmt.Println(counter)
	// Output: 40
}
