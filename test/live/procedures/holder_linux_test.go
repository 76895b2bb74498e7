package procedures

import (
	"bufio"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

// asClient gives a client the one name, and nothing else about the members. Its secret is in the machine's environment.
const asClient = "export TICKET_ADDR=" + sharedName + ":5225\n"

// holder is a "ticket run" with the default lease, whose command works until finish.
type holder struct {
	*site
	cmd       *exec.Cmd
	work      io.Closer
	lastToken uint64
}

func (s *site) hold() *holder {
	h := &holder{site: s, cmd: s.network.command(s.t.Context(), operator, asClient+`exec ticket run kept -- sh -c 'echo $TICKET_TOKEN; cat'`)}
	log, err := os.Create(filepath.Join(s.dir, "holder.log"))
	s.must(err)
	defer log.Close()
	h.cmd.Stderr = log
	h.work, err = h.cmd.StdinPipe()
	s.must(err)
	out, err := h.cmd.StdoutPipe()
	s.must(err)
	s.must(h.cmd.Start())
	token, _ := bufio.NewReader(out).ReadString('\n')
	h.rises(token)
	return h
}

// rises checks that a token is higher than all before it.
func (h *holder) rises(printed string) {
	h.t.Helper()
	token, err := strconv.ParseUint(strings.TrimSpace(printed), 10, 64)
	if err != nil || token <= h.lastToken {
		h.t.Fatalf("after the token %d comes %q", h.lastToken, printed)
	}
	h.lastToken = token
}

// check makes sure that another client is served, and does not get the holder's key.
func (h *holder) check() {
	h.t.Helper()
	h.rises(h.network.run(operator, asClient+`ticket run passing -- printenv TICKET_TOKEN 2>/dev/null`))
	if out, _ := h.network.try(operator, asClient+"ticket acquire --lease=30s kept --nonblock --json"); !strings.Contains(out, `"reason":"held"`) {
		h.t.Fatalf("the holder's key is not held: %s", out)
	}
}

// finish ends the work, and returns the exit code of ticket run.
func (h *holder) finish() int {
	_ = h.work.Close() // it may have been stopped
	if err := h.cmd.Wait(); err != nil && !errors.As(err, new(*exec.ExitError)) {
		h.t.Fatal(err)
	}
	return h.cmd.ProcessState.ExitCode()
}

// expectKept ends the work, which must have had its lock all along.
func (h *holder) expectKept() {
	h.t.Helper()
	if code := h.finish(); code != 0 {
		h.t.Errorf("the holder has exited with %d", code)
	}
}
