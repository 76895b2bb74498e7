// Syncserver shows the least that a replicated write costs: a round trip to a leader, another to a follower, and one
// synced write there. The relay stands for the leader. The follower echoes its input: with "write" once that is on disk,
// and with "echo" at once, as in a cluster in memory.
//
//	syncserver relay HOST:PORT FOLLOWER_HOST:PORT
//	syncserver write HOST:PORT FILE
//	syncserver echo HOST:PORT
package main

import (
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"os"

	"golang.org/x/sys/unix"
)

const (
	pageBytes = 4 << 10
	fileBytes = 1 << 20 // then the writer begins again
)

func main() {
	log.SetFlags(0)
	log.Fatal("syncserver: ", run(os.Args[1:]))
}

// run serves one connection at a time, and returns only with an error.
func run(args []string) error {
	var serve func(net.Conn) error
	switch {
	case len(args) == 3 && args[0] == "relay":
		serve = func(conn net.Conn) error { return relay(conn, args[2]) }
	case len(args) == 3 && args[0] == "write":
		serve = func(conn net.Conn) error { return write(conn, args[2]) }
	case len(args) == 2 && args[0] == "echo":
		serve = func(conn net.Conn) error { return echoAfter(conn, func([]byte) error { return nil }) }
	default:
		return errors.New("usage: relay HOST:PORT FOLLOWER_HOST:PORT, write HOST:PORT FILE, or echo HOST:PORT")
	}
	listener, err := net.Listen("tcp", args[1])
	if err != nil {
		return err
	}
	fmt.Println("ready")
	for {
		conn, err := listener.Accept()
		if err != nil {
			return err
		}
		if err := errors.Join(serve(conn), conn.Close()); err != nil {
			return err
		}
	}
}

func relay(conn net.Conn, addr string) error {
	follower, err := net.Dial("tcp", addr)
	if err != nil {
		return err
	}
	defer follower.Close()
	return echoAfter(conn, func(request []byte) error {
		if _, err := follower.Write(request); err != nil {
			return err
		}
		_, err := io.ReadFull(follower, request)
		return err
	})
}

// write fills the file first, as ticketd fills its log, because the sync of an append also has to write the file's size.
func write(conn net.Conn, name string) error {
	file, err := os.OpenFile(name, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer file.Close()
	for range fileBytes / pageBytes {
		if _, err := file.Write(make([]byte, pageBytes)); err != nil {
			return err
		}
	}
	if err := file.Sync(); err != nil {
		return err
	}
	offset := 0
	return echoAfter(conn, func(request []byte) error {
		if _, err := file.WriteAt(request, int64(offset)); err != nil {
			return err
		}
		offset = (offset + len(request)) % (fileBytes - pageBytes)
		return unix.Fdatasync(int(file.Fd()))
	})
}

// echoAfter passes each request to commit and then sends it back, until the client leaves.
func echoAfter(conn net.Conn, commit func(request []byte) error) error {
	buffer := make([]byte, pageBytes)
	for {
		n, err := conn.Read(buffer)
		if err != nil {
			return nil
		}
		if err := commit(buffer[:n]); err != nil {
			return err
		}
		if _, err := conn.Write(buffer[:n]); err != nil {
			return nil
		}
	}
}
