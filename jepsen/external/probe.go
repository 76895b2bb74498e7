package external

import (
	"bufio"
	"context"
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
func (c *Cluster) probe(ctx context.Context, n int, secret []byte, fingerprint string) error {
	id, err := hex.DecodeString(fingerprint)
	if err != nil || len(id) != wire3.FingerprintBytes {
		return fmt.Errorf("invalid fingerprint %q", fingerprint)
	}
	m := c.members[n-1]
	err = withConn(ctx, m.client, func(conn net.Conn) error { return logIn(conn, secret) })
	if err != nil || m.Wire3 == "" {
		return err
	}
	return withConn(ctx, m.Wire3, func(conn net.Conn) error {
		return client.HandshakeWire3(conn, secret, (*wire3.Fingerprint)(id), func(h *wire3.Hello) error {
			if int(h.Slot) != n-1 {
				return errors.New("it belongs to another node")
			}
			return nil
		})
	})
}

func withConn(ctx context.Context, addr string, use func(net.Conn) error) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if err := use(conn); err != nil {
		return fmt.Errorf("%s: %w", addr, err)
	}
	return nil
}

// logIn releases a token that is never granted, because wire 2 does not acknowledge
// a correct secret.
func logIn(conn net.Conn, secret []byte) error {
	if err := client.Handshake(conn, secret); err != nil {
		return err
	}
	if _, err := io.WriteString(conn, "R\xff\xff\xff\xff\xff\xff\xff\xffjepsen-probe\n"); err != nil {
		return err
	}
	reply, err := bufio.NewReader(conn).ReadString('\n')
	if strings.Contains(reply, string(proto.AuthFailed)) {
		return errors.New("the client secret was rejected; check --auth-token-file")
	}
	return err
}
