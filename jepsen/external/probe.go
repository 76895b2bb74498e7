package external

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"

	"ticketing/client"
	"ticketing/proto"
	"ticketing/proto/wire3"
)

// probe logs in to node n. During a run, a wrong secret or address would look like the
// cluster's failure.
func (a *attacher) probe(ctx context.Context, n int, fingerprint string) error {
	id, err := hex.DecodeString(fingerprint)
	if err != nil || len(id) != wire3.FingerprintBytes {
		return fmt.Errorf("invalid fingerprint %q", fingerprint)
	}
	c := a.cluster
	addrs := c.nodes[n-1]
	err = c.withConn(ctx, addrs.client, func(conn net.Conn) error { return logIn(conn, c.Secret) })
	if err != nil || addrs.wire3 == "" {
		return err
	}
	return c.withConn(ctx, addrs.wire3, func(conn net.Conn) error {
		return client.HandshakeWire3(conn, c.Secret, (*wire3.Fingerprint)(id), func(h *wire3.Hello) error {
			if int(h.Slot) != n-1 {
				return errors.New("it belongs to another node")
			}
			return nil
		})
	})
}

func (c *Cluster) withConn(ctx context.Context, addr string, use func(net.Conn) error) error {
	ctx, cancel := context.WithTimeout(ctx, logInTimeout)
	defer cancel()
	conn, err := c.dial(ctx, addr)
	if err == nil {
		defer conn.Close()
		defer context.AfterFunc(ctx, func() { conn.Close() })()
		err = use(conn)
	}
	switch {
	case err == nil:
		return nil
	case errors.As(err, new(tls.RecordHeaderError)):
		return fmt.Errorf("%s: %w; this port has no TLS, so pass --tls=false", addr, err)
	case ctx.Err() != nil && !c.UsesTLS():
		return fmt.Errorf("%s: %w; check whether this port needs --tls", addr, ctx.Err())
	}
	return fmt.Errorf("%s: %w", addr, err)
}

// logIn sends a probe, because wire 2 does not acknowledge a correct secret. A probe
// releases token 1, which no lock has, and needs no right to its key.
func logIn(conn net.Conn, secret []byte) error {
	if err := client.Handshake(conn, secret); err != nil {
		return err
	}
	if _, err := io.WriteString(conn, "R\x00\x00\x00\x00\x00\x00\x00\x01jepsen-probe\n"); err != nil {
		return err
	}
	reply, err := bufio.NewReader(conn).ReadString('\n')
	if strings.Contains(reply, string(proto.AuthFailed)) {
		return fmt.Errorf("the client secret was rejected: %w", client.ErrAuth)
	}
	return err
}
