//go:build !linux || portable

package loop

import "github.com/panjf2000/gnet/v2"

// epoll leaves all waiting to gnet on systems without epoll. That only costs processor time.
type epoll struct{}

var noEpoll epoll

func epollOf(gnet.EventLoop) epoll { return noEpoll }

func (epoll) await() {}
