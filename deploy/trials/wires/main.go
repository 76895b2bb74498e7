// Wires takes a lock over wire 2 and a key set over wire 3, which none of our clients speaks.
// The trials use it to check that a deployment serves both.
//
//	wires ADDRESS[,ADDRESS...] [FINGERPRINT]
//
// The arguments are for wire 3. All else comes from the clients' environment variables.
package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"ticketing/client"
	"ticketing/internal/clientenv"
	"ticketing/internal/credentials"
	"ticketing/internal/sleep"
	"ticketing/proto/wire3"
	"ticketing/test/kit/rawclient"
)

const (
	patience     = time.Minute // allows for an overloaded machine
	retryPause   = 100 * time.Millisecond
	leaseSeconds = 30 // a grant whose answer was lost ends within the patience
)

func main() {
	if len(os.Args) < 2 || len(os.Args) > 3 {
		fmt.Fprintln(os.Stderr, "usage: wires ADDRESS[,ADDRESS...] [FINGERPRINT]")
		os.Exit(2)
	}
	if err := lockOverBoth(strings.Split(os.Args[1], ","), strings.Join(os.Args[2:], "")); err != nil {
		fmt.Fprintln(os.Stderr, "wires:", err)
		os.Exit(1)
	}
}

func lockOverBoth(addrs []string, fingerprint string) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	c, err := client.FromEnvironment()
	if err != nil {
		return err
	}
	defer c.Close()
	lock, err := c.Acquire(ctx, "wire2")
	if err == nil {
		err = lock.Release(ctx)
	}
	if err != nil {
		return fmt.Errorf("wire 2: %w", err)
	}
	if err := lockOverWire3(ctx, addrs, fingerprint); err != nil {
		return fmt.Errorf("wire 3: %w", err)
	}
	return nil
}

// lockOverWire3 asks the addresses in turn until it has met the leader. They are in the order of the members.
func lockOverWire3(ctx context.Context, addrs []string, fingerprint string) error {
	s, err := readSettings(fingerprint)
	if err != nil {
		return err
	}
	for try := 0; ; try++ {
		slot := try % len(addrs)
		err := s.lockAt(ctx, addrs[slot], slot)
		if err == nil || errors.Is(err, client.ErrAuth) || errors.Is(err, client.ErrProtocol) || !sleep.For(ctx, retryPause) {
			return err
		}
	}
}

// settings is what a connection of wire 3 needs.
type settings struct {
	fingerprint wire3.Fingerprint
	secret      []byte
	tls         *tls.Config // nil for plain TCP
}

func readSettings(fingerprint string) (s settings, err error) {
	s.fingerprint = wire3.SingleFingerprint()
	if fingerprint != "" {
		b, err := hex.DecodeString(fingerprint)
		if err != nil || len(b) != len(s.fingerprint) {
			return s, fmt.Errorf("%q is no fingerprint", fingerprint)
		}
		s.fingerprint = wire3.Fingerprint(b)
	}
	env, err := clientenv.Read()
	if err != nil {
		return s, err
	}
	folder, err := clientenv.ReadFolder("TICKET_SECRETS_DIR", env.SecretsDir)
	if err != nil {
		return s, err
	}
	if s.secret, err = credentials.ClientSecret(cmp.Or(env.SecretFile, folder.SecretFile)); err != nil {
		return s, err
	}
	if env.TLS || folder.CAFile != "" && !env.NoTLS {
		s.tls = new(tls.Config)
		s.tls.RootCAs, err = credentials.Authorities(cmp.Or(env.CAFile, folder.CAFile))
	}
	return s, err
}

// lockAt takes and releases a key set at the member with this slot.
func (s settings) lockAt(ctx context.Context, addr string, slot int) error {
	dial := new(net.Dialer).DialContext
	if s.tls != nil {
		dial = (&tls.Dialer{Config: s.tls}).DialContext
	}
	nc, err := dial(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	defer nc.Close()
	defer context.AfterFunc(ctx, func() { _ = nc.Close() })()
	conn := rawclient.New(nc, rawclient.V3)
	err = client.HandshakeWire3(nc, s.secret, &s.fingerprint, func(h *wire3.Hello) error {
		if h.Mode == wire3.Cluster && int(h.Slot) != slot {
			return fmt.Errorf("%w: %s leads to node %d, not to node %d", client.ErrProtocol, addr, h.Slot+1, slot+1)
		}
		return nil
	})
	if err != nil {
		return err
	}
	ask := func(request []byte, want byte) (token uint64, err error) {
		r, err := conn.Ask(request)
		if err == nil && r.Op != want {
			err = fmt.Errorf("%s answers %v", addr, r)
		}
		return r.Token, err
	}
	keys := [][]byte{[]byte("wire3/a"), []byte("wire3/b")}
	token, err := ask(wire3.AppendAcquireSet(nil, 1, uint8(patience.Seconds()), leaseSeconds, keys), wire3.ReplyAcquiredSet)
	if err == nil {
		_, err = ask(wire3.AppendReleaseSet(nil, 2, token, keys), wire3.ReplyReleasedSet)
	}
	return err
}
