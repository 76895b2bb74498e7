package client_test

import (
	"context"
	"fmt"
	"log"
	"sync"
	"time"

	"ticketing/client"
)

// accounts stands in for a database table:
//
//	CREATE TABLE accounts (id TEXT PRIMARY KEY, balance INTEGER, token INTEGER)
type accounts struct {
	mu   sync.Mutex
	rows map[string]account
}

type account struct {
	balance int
	token   uint64 // of the latest holder that wrote
}

// update does the fencing: the database checks the token atomically with the
// write, and changes nothing if a later holder has already written.
//
//	UPDATE accounts SET balance = ?, token = ? WHERE id = ? AND token <= ?
func (a *accounts) update(id string, balance int, token uint64) (rowsChanged int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.rows[id].token > token {
		return 0
	}
	a.rows[id] = account{balance, token}
	return 1
}

// Fence a database row, so that a former holder cannot overwrite the work of a
// later one, even if it has not noticed that it lost the lock.
func ExampleLock_Token() {
	ctx := context.Background()
	c, err := client.Dial(ctx, servers())
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	table := &accounts{rows: map[string]account{"alice": {balance: 100}}}

	// The first holder reads the balance and then stalls: a slow disk, a garbage
	// collection, a virtual machine migration.
	first, err := c.Acquire(ctx, "accounts/alice", client.WithLease(time.Second))
	if err != nil {
		log.Fatal(err)
	}

	// Its lease expires, and the second holder gets the lock.
	second, err := c.Acquire(ctx, "accounts/alice")
	if err != nil {
		log.Fatal(err)
	}
	defer second.Release(ctx)
	fmt.Println("second:", table.update("alice", 150, second.Token()), "row changed")

	// The first holder resumes, unaware that it has lost the lock.
	fmt.Println("first:", table.update("alice", 90, first.Token()), "rows changed")
	fmt.Println("balance:", table.rows["alice"].balance)
	// Output:
	// second: 1 row changed
	// first: 0 rows changed
	// balance: 150
}
