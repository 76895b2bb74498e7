//go:build !portable

package loop

import (
	"fmt"
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// Another version of gnet may keep the descriptor elsewhere. Nothing but speed would show that.
func TestALoopKnowsItsEpoll(t *testing.T) {
	ts := start(t, nil)
	ts.visit(t, func(*frontend) {})
	for _, l := range ts.loops {
		if kind, err := os.Readlink(fmt.Sprint("/proc/self/fd/", l.epoll)); kind != "anon_inode:[eventpoll]" {
			t.Errorf("descriptor %d is %q, error %v", l.epoll, kind, err)
		}
	}
}

// A task that gnet has noticed together with a request causes no further event, and waits for this.
func TestAwaitEndsWithoutAnEvent(t *testing.T) {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(fd)
	ended := make(chan struct{})
	go func() {
		epoll(fd).await()
		close(ended)
	}()
	select {
	case <-ended:
	case <-time.After(patience):
		t.Fatal("it waits for ever")
	}
}
