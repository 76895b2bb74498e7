package failover

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"ticketing/client"
	"ticketing/test/kit/cluster"
	"ticketing/test/kit/require"
)

// A crowd is a process with many clients, each with its own connections:
//
//	PROGRAM CLIENTS LEASE_SECONDS SECRET FINGERPRINT ADDRESS...
//
// Until stdin ends, each client acquires one key, holds it for 5 ms, releases it and
// prints "CLIENT TOKEN RESULT".
type crowd struct {
	*cluster.Process
	stdin io.Closer

	mu    sync.Mutex
	turns []turn
}

// turn is one line from a crowd.
type turn struct {
	client int
	token  uint64 // 0: the acquire failed
	result string // released, notHeld or an error
}

const (
	released = "released"
	notHeld  = "not held"
)

func startCrowd(t *testing.T, host cluster.Host, command []string) *crowd {
	cmd := exec.Command(command[0], command[1:]...)
	stdin, err := cmd.StdinPipe()
	require.NoError(t, err)
	c := &crowd{stdin: stdin}
	c.Process, err = cluster.StartOn(host, cmd, &cluster.Log{}, func(line string) bool {
		var got turn
		fields := strings.SplitN(line, " ", 3)
		if _, err := fmt.Sscan(line, &got.client, &got.token); err != nil {
			t.Errorf("the clients printed %q", line)
			return false
		}
		got.result = fields[len(fields)-1]
		c.mu.Lock()
		defer c.mu.Unlock()
		c.turns = append(c.turns, got)
		return false
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, c.Kill()) })
	return c
}

func (c *crowd) turnsSoFar() []turn {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.turns
}

// finish lets every client complete its turn.
func (c *crowd) finish(t *testing.T) []turn {
	require.NoError(t, c.stdin.Close())
	require.Eventually(t, "every client has finished", func() bool { return !c.Running() })
	if code := c.ExitCode(); code != 0 {
		t.Errorf("the clients exited with %d", code)
	}
	return c.turnsSoFar()
}

// goCrowdArgument makes the test binary a crowd of Go clients.
const goCrowdArgument = "crowd"

func TestMain(m *testing.M) {
	flag.Parse()
	if flag.Arg(0) == goCrowdArgument {
		runGoCrowd(flag.Args()[1:])
		return
	}
	chooseSizes()
	m.Run()
}

func runGoCrowd(args []string) {
	clients, _ := strconv.Atoi(args[0])
	lease, _ := time.ParseDuration(args[1] + "s")
	options := []client.Option{client.WithSecret([]byte(args[2]))}
	if electionFlags() != nil { // the default leader timeout does not allow for such long elections
		options = append(options, client.WithLeaderTimeout(time.Minute))
	}
	running, stop := context.WithCancel(context.Background())
	var all sync.WaitGroup
	for number := range clients {
		all.Go(func() {
			c, err := client.New(args[4:], options...)
			if err != nil {
				panic(err)
			}
			defer c.Close()
			for running.Err() == nil {
				token, result := takeTurn(context.Background(), c, lease)
				fmt.Println(number, token, result)
			}
		})
	}
	_, _ = io.Copy(io.Discard, os.Stdin)
	stop()
	all.Wait()
}

func takeTurn(ctx context.Context, c *client.Client, lease time.Duration) (token uint64, result string) {
	lock, err := c.Acquire(ctx, "key", client.WithFixedLease(lease))
	if err != nil {
		return 0, err.Error()
	}
	<-time.After(5 * time.Millisecond)
	if err := errors.Join(lock.Keep(ctx), lock.Release(ctx)); err != nil {
		return lock.Token(), strconv.Quote(err.Error())
	}
	return lock.Token(), released
}
