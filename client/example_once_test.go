package client_test

import (
	"context"
	"fmt"
	"log"
	"sync"

	"ticketing/client"
)

// records stands in for a table or object store that lists finished jobs. The lock
// only keeps two processes from running a job concurrently; it does not remember
// that the job is done.
type records struct {
	mu   sync.Mutex
	done map[string]uint64
}

func (r *records) has(job string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.done[job] != 0
}

func (r *records) add(job string, token uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.done[job] = max(r.done[job], token)
}

// once runs a job unless it is already done. If another process is running it,
// once waits, and takes over if that process fails.
func once(ctx context.Context, c *client.Client, r *records, job string, do func(context.Context) error) error {
	return c.Do(ctx, "job/"+job, func(ctx context.Context, lock *client.Lock) error {
		if r.has(job) {
			return nil
		}
		if err := do(ctx); err != nil {
			return err
		}
		r.add(job, lock.Token())
		return nil
	})
}

// Run a job, such as a daily report, only once although several processes start
// it.
func Example_once() {
	ctx := context.Background()
	c, err := client.Dial(ctx, servers())
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	r := &records{done: map[string]uint64{}}
	var processes sync.WaitGroup
	for range 5 {
		processes.Go(func() {
			err := once(ctx, c, r, "report-2026-12-09", func(context.Context) error {
				fmt.Println("the report is written")
				return nil
			})
			if err != nil {
				log.Fatal(err)
			}
		})
	}
	processes.Wait()
	// Output: the report is written
}
