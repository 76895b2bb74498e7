//go:build fencing

package recipes

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"ticketing/test/cluster"
	"ticketing/test/database"
	"ticketing/test/require"
)

// patience bounds every wait for something that must happen.
const patience = 2 * time.Minute

// Each server starts when a test first needs it. Tests share it, and have a database each.
var (
	postgreSQL = onDemand(database.StartPostgreSQL)
	mariaDB    = onDemand(database.StartMariaDB)
	mySQL      = onDemand(database.StartMySQL)
	minIO      = onDemand(database.StartMinIO)

	startedMu sync.Mutex
	started   []stopper
)

type stopper interface{ Stop() error }

func onDemand[S stopper](start func() (S, error)) func(*testing.T) S {
	once := sync.OnceValues(func() (S, error) {
		server, err := start()
		if err == nil {
			startedMu.Lock()
			defer startedMu.Unlock()
			started = append(started, server)
		}
		return server, err
	})
	return func(t *testing.T) S {
		t.Helper()
		server, err := once()
		require.NoError(t, err)
		return server
	}
}

func TestMain(m *testing.M) {
	code := m.Run()
	for _, server := range started {
		if err := server.Stop(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = 1
		}
	}
	os.Exit(code)
}

// startLocks starts a lock server, and returns the variable that leads clients to it.
func startLocks(t *testing.T) (variable string) {
	return "TICKET_ADDR=" + cluster.StartServer(t, cluster.Command{Program: "ticketd", Args: []string{"--memory"}}.Standalone()).Addr
}

// command runs in dir, which is also in its PATH. Settings for the developer's own servers are left out.
func command(dir string, env []string, args ...string) *exec.Cmd {
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir = dir
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool {
		return strings.HasPrefix(v, "TICKET_") || strings.HasPrefix(v, "PG") || strings.HasPrefix(v, "AWS_")
	})
	cmd.Env = slices.Concat(cmd.Env, []string{"PATH=" + dir + ":" + os.Getenv("PATH")}, env)
	return cmd
}

// output runs a command to its end. An error includes the output.
func output(cmd *exec.Cmd) (string, error) {
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%v: %w\n%s", cmd.Args, err, out)
	}
	return string(out), err
}

// checkTwice requires check to pass on the page's text, and to fail after each of the mutations.
// check returns an error if the rule was broken, and fails the test for any other trouble.
func checkTwice(t *testing.T, check func(*testing.T, files) error, mutations ...edit) {
	t.Run("as written", func(t *testing.T) {
		t.Parallel()
		require.NoError(t, check(t, page(t)))
	})
	for i, mutation := range mutations {
		t.Run(fmt.Sprint("mutation ", i+1), func(t *testing.T) {
			t.Parallel()
			err := check(t, page(t).with(t, mutation))
			if err == nil {
				t.Fatalf("the check passes even with this edit: %q", mutation)
			}
			t.Log("fails as it should:", err)
		})
	}
}
