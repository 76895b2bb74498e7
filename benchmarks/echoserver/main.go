// Echoserver echoes its input, with gnet configured as in ticketd. It shows what
// the sockets and the event loop cost alone.
//
//	echoserver HOST:PORT
package main

import (
	"fmt"
	"os"

	"github.com/panjf2000/gnet/v2"
)

// readBytes is what ticketd reads at a time.
const readBytes = 8 << 10

type echo struct{ gnet.BuiltinEventEngine }

// OnBoot reports that the server listens.
func (*echo) OnBoot(gnet.Engine) gnet.Action {
	fmt.Println("ready")
	return gnet.None
}

// OnTraffic echoes what has arrived.
func (*echo) OnTraffic(c gnet.Conn) gnet.Action {
	b, err := c.Next(-1)
	if err == nil {
		_, err = c.Write(b)
	}
	if err != nil {
		return gnet.Close
	}
	return gnet.None
}

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: echoserver HOST:PORT")
		os.Exit(2)
	}
	if err := gnet.Run(&echo{}, "tcp://"+os.Args[1], gnet.WithNumEventLoop(1), gnet.WithReadBufferCap(readBytes)); err != nil {
		fmt.Fprintln(os.Stderr, "echoserver:", err)
		os.Exit(1)
	}
}
