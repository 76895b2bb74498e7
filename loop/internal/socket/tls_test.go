package socket

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/tls"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"io"
	"net"
	"regexp"
	"slices"
	"testing"

	"golang.org/x/crypto/chacha20poly1305"

	"ticketing/internal/credentials/certtest"
	"ticketing/test/kit/require"
)

// session is a server that has finished its handshake, and a client whose records the test carries.
type session struct {
	server *TLS
	client *tls.Conn
	below  recordStream // the client's
	keyLog bytes.Buffer
}

func newSession(t *testing.T, version uint16) *session {
	t.Helper()
	pair := require.Value(tls.X509KeyPair(certtest.NewAuthority().Issue(certtest.Options{})))
	near, far := net.Pipe()
	s := &session{server: NewTLS(near, &tls.Config{Certificates: []tls.Certificate{pair}}), below: recordStream{Conn: far}}
	s.client = tls.Client(&s.below, &tls.Config{InsecureSkipVerify: true, MaxVersion: version, KeyLogWriter: &s.keyLog})
	served := make(chan error)
	go func() { served <- s.server.Handshake() }()
	if err := errors.Join(s.client.Handshake(), <-served); err != nil {
		t.Fatal(err)
	}
	s.server.Detach()
	s.below.Conn = nil
	return s
}

func (s *session) clientSends(b []byte) (records []byte) {
	require.Value(s.client.Write(b))
	return slices.Clone(s.below.take())
}

// clientReads returns the plaintext of records, and why there is no more.
func (s *session) clientReads(records []byte) (plaintext []byte, ended bool) {
	s.below.in = records
	plaintext, err := io.ReadAll(s.client)
	return plaintext, err == nil
}

func eachVersion(t *testing.T, f func(*testing.T, *session)) {
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		t.Run(tls.VersionName(version), func(t *testing.T) { f(t, newSession(t, version)) })
	}
}

func TestRecordsMayBeCutAnywhere(t *testing.T) {
	eachVersion(t, func(t *testing.T, s *session) {
		want := bytes.Repeat([]byte("0123456789"), 4000)
		for _, size := range []int{1, 5, 1000, 1 << 20} {
			got := []byte("kept")
			for part := range slices.Chunk(s.clientSends(want), size) {
				got = require.Value(s.server.Decrypt(got, part))
				clear(part) // the loop reuses its buffer
			}
			if string(got) != "kept"+string(want) {
				t.Fatalf("in parts of %d bytes: got %d bytes, want %d", size, len(got), 4+len(want))
			}
		}
	})
}

func TestBothSidesCanEndTheStream(t *testing.T) {
	eachVersion(t, func(t *testing.T, s *session) {
		records := s.clientSends([]byte("last words"))
		if err := s.client.CloseWrite(); err != nil {
			t.Fatal(err)
		}
		if got, err := s.server.Decrypt(nil, append(records, s.below.take()...)); string(got) != "last words" || !errors.Is(err, io.EOF) {
			t.Errorf("the server got %q, %v", got, err)
		}
		want := bytes.Repeat([]byte("answer"), recordsKeepBytes)
		if got, ended := s.clientReads(s.server.Encrypt(want)); !bytes.Equal(got, want) || ended {
			t.Errorf("the client got %d of %d bytes; ended: %v", len(got), len(want), ended)
		}
		if got, ended := s.clientReads(s.server.End()); len(got) > 0 || !ended {
			t.Errorf("in place of the end the client got %q", got)
		}
	})
}

func TestAlteredTLSRecordEndsDecryption(t *testing.T) {
	eachVersion(t, func(t *testing.T, s *session) {
		good, altered, later := s.clientSends([]byte("good")), s.clientSends([]byte("altered")), s.clientSends([]byte("later"))
		altered[len(altered)-1] ^= 1
		if got, err := s.server.Decrypt(nil, slices.Concat(good, altered)); string(got) != "good" || err == nil {
			t.Errorf("got %q, %v", got, err)
		}
		if got, err := s.server.Decrypt(nil, later); len(got) > 0 || err == nil {
			t.Errorf("afterwards: got %q, %v", got, err)
		}
	})
}

// keyUpdater writes a TLS 1.3 client's records (RFC 8446, sections 5.2 and 7), because
// crypto/tls never asks for a key update. OpenSSL, rustls and Java do.
type keyUpdater struct {
	suite    uint16
	secret   []byte
	sequence uint64
}

func (s *session) keyUpdater() *keyUpdater {
	secret := regexp.MustCompile(`CLIENT_TRAFFIC_SECRET_0 \w+ (\w+)`).FindStringSubmatch(s.keyLog.String())[1]
	return &keyUpdater{suite: s.client.ConnectionState().CipherSuite, secret: require.Value(hex.DecodeString(secret))}
}

func (k *keyUpdater) derive(label string, length int) []byte {
	info := append([]byte{0, byte(length), byte(len("tls13 " + label))}, "tls13 "+label+"\x00"...)
	return require.Value(hkdf.Expand(sha256.New, k.secret, string(info), length))
}

func (k *keyUpdater) record(contentType byte, content string) []byte {
	aead := require.Value(chacha20poly1305.New(k.derive("key", 32)))
	if k.suite == tls.TLS_AES_128_GCM_SHA256 {
		aead = require.Value(cipher.NewGCM(require.Value(aes.NewCipher(k.derive("key", 16)))))
	}
	nonce := k.derive("iv", 12)
	binary.BigEndian.PutUint64(nonce[4:], binary.BigEndian.Uint64(nonce[4:])^k.sequence)
	k.sequence++
	header := []byte{23, 3, 3, 0, byte(len(content) + 1 + aead.Overhead())}
	return slices.Concat(header, aead.Seal(nil, nonce, append([]byte(content), contentType), header))
}

// updateAndSend asks for a key update in two records, and sends data under the new key.
func (k *keyUpdater) updateAndSend(data string) []byte {
	const handshake, applicationData = 22, 23
	update := slices.Concat(k.record(handshake, "\x18\x00"), k.record(handshake, "\x00\x01\x01"))
	k.secret, k.sequence = k.derive("traffic upd", sha256.Size), 0
	return append(update, k.record(applicationData, data)...)
}

func TestKeyUpdatesAreAnsweredWithTheNextWrite(t *testing.T) {
	s := newSession(t, tls.VersionTLS13)
	k := s.keyUpdater()
	for range 3 {
		var got []byte
		for part := range slices.Chunk(k.updateAndSend("request"), 1) {
			got = require.Value(s.server.Decrypt(got, part))
		}
		answer, _ := s.clientReads(s.server.Encrypt([]byte("answer")))
		if string(got) != "request" || string(answer) != "answer" {
			t.Fatalf("the server got %q, and the client %q", got, answer)
		}
	}
}

func TestUnansweredKeyUpdatesAreBounded(t *testing.T) {
	s := newSession(t, tls.VersionTLS13)
	k := s.keyUpdater()
	var err error
	for i := 0; err == nil && i < unsentBytesMax; i++ {
		_, err = s.server.Decrypt(nil, k.updateAndSend("\n"))
	}
	if !errors.Is(err, errKeyUpdates) {
		t.Fatalf("%v, with %d bytes unsent", err, len(s.server.below.out))
	}
}

func TestWhatWasReadAheadSurvivesDetach(t *testing.T) {
	s := newSession(t, tls.VersionTLS13)
	near, far := net.Pipe()
	s.server.below.Conn = near
	go far.Write(slices.Concat(s.clientSends([]byte("a")), s.clientSends([]byte("b"))))
	require.Value(s.server.Read(make([]byte, 1)))
	s.server.Detach()
	if got, err := s.server.Decrypt(nil, nil); string(got) != "b" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
}
