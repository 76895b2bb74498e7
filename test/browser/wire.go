package browser

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"testing"
	"time"
)

// program is Debian's name for it.
const program = "chromium"

// Browser is a running Chromium. Any goroutine may use it.
type Browser struct {
	t   testing.TB
	cmd *exec.Cmd
	in  io.WriteCloser

	mu      sync.Mutex
	lastID  int
	waiting map[int]chan message // by id
	pages   map[string]*Page     // by session
	ended   error                // why nothing more will come
}

// message is a request, an answer to one, or an event: JSON, and then a zero byte.
type message struct {
	ID      int             `json:"id,omitempty"`
	Session string          `json:"sessionId,omitempty"`
	Method  string          `json:"method,omitempty"`
	Params  json.RawMessage `json:"params,omitempty"`
	Result  json.RawMessage `json:"result,omitempty"`
	Error   *struct {
		Message string `json:"message"`
	} `json:"error,omitempty"`
}

// Start starts a browser that ends with the test.
func Start(t testing.TB) *Browser {
	t.Helper()
	b := &Browser{t: t, waiting: map[int]chan message{}, pages: map[string]*Page{}}
	theirIn, in, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	out, theirOut, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	b.in = in
	b.cmd = exec.Command(program,
		"--headless", "--no-sandbox", "--disable-gpu", "--no-first-run", "--disable-background-networking",
		"--disable-component-update", "--disable-sync", "--disable-dev-shm-usage", "--hide-scrollbars",
		"--remote-debugging-pipe", "--user-data-dir="+t.TempDir())
	b.cmd.ExtraFiles = []*os.File{theirIn, theirOut} // its descriptors 3 and 4
	err = b.cmd.Start()
	_, _ = theirIn.Close(), theirOut.Close()
	if err != nil {
		t.Fatalf("%v (make report-browser installs it)", err)
	}
	var reading sync.WaitGroup
	reading.Go(func() { b.read(out) })
	t.Cleanup(func() {
		kill := time.AfterFunc(endTimeout, func() { _ = b.cmd.Process.Kill() })
		defer kill.Stop()
		_, _ = b.send("", "Browser.close", map[string]any{})
		_ = b.cmd.Wait()
		_ = in.Close()
		reading.Wait()
		_ = out.Close()
	})
	return b
}

// read takes in what the browser says, until its end.
func (b *Browser) read(out io.Reader) {
	r := bufio.NewReader(out)
	for {
		text, err := r.ReadBytes(0)
		var m message
		if err == nil {
			err = json.Unmarshal(text[:len(text)-1], &m)
		}
		if err != nil {
			b.end(fmt.Errorf("the browser has ended: %w", err))
			return
		}
		b.take(&m)
	}
}

func (b *Browser) take(m *message) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if m.ID == 0 {
		if p := b.pages[m.Session]; p != nil {
			p.note(m)
		}
		return
	}
	b.waiting[m.ID] <- *m
	delete(b.waiting, m.ID)
}

func (b *Browser) end(why error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.ended = why
	for id, answer := range b.waiting {
		close(answer)
		delete(b.waiting, id)
	}
}

// call asks for something in a session, and reads the answer into result, which
// may be nil.
func (b *Browser) call(session, method string, params map[string]any, result any) error {
	answer, err := b.send(session, method, params)
	if err != nil {
		return err
	}
	select {
	case m, ok := <-answer:
		switch {
		case !ok:
			return b.ended
		case m.Error != nil:
			return errors.New(m.Error.Message)
		case result == nil:
			return nil
		}
		return json.Unmarshal(m.Result, result)
	case <-time.After(patience):
		return errors.New("no answer in time")
	}
}

func (b *Browser) send(session, method string, params map[string]any) (<-chan message, error) {
	text, err := json.Marshal(params)
	if err != nil {
		return nil, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.ended != nil {
		return nil, b.ended
	}
	b.lastID++
	text, err = json.Marshal(message{ID: b.lastID, Session: session, Method: method, Params: text})
	if err != nil {
		return nil, err
	}
	answer := make(chan message, 1)
	b.waiting[b.lastID] = answer
	_, err = b.in.Write(append(text, 0))
	return answer, err
}
