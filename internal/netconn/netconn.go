// Package netconn looks through the layers of a connection, such as TLS and the PROXY protocol.
package netconn

import "net"

// Find returns the first T among nc and the connections below it. A layer offers the one below it with
// a method NetConn, as tls.Conn does.
func Find[T any](nc net.Conn) (found T, ok bool) {
	for {
		if found, ok = nc.(T); ok {
			return found, true
		}
		layer, wraps := nc.(interface{ NetConn() net.Conn })
		if !wraps {
			return found, false
		}
		nc = layer.NetConn()
	}
}
