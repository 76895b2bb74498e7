// Package blind lets a third party find out whether two servers have the same secret, without
// learning anything against which it could test guesses.
//
// A hash would not do, with or without a salt: whoever sees it can try a dictionary. So a server
// maps its secret to a point on the curve P-256, and multiplies that by a random key that never
// leaves its process. The third party has each server multiply the other's result too. The order of
// two multiplications does not matter, so the outcomes are equal if the secrets are:
//
//	a.Again(b.Secret(s)) == b.Again(a.Secret(s))
//
// This is the Diffie-Hellman equality test that private set intersection is built from. Testing a
// guess takes a call of Again on the running server, as it takes a login anyway.
package blind

import (
	"crypto/ecdh"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"sync"
)

// coordinateBytes is the length of a value, which is the x coordinate of a point.
const coordinateBytes = 32

// Key blinds values. It is safe for concurrent use.
type Key struct {
	private *ecdh.PrivateKey

	mu     sync.Mutex
	latest map[string]blinded // by purpose
}

// blinded is a result of Secret, and the hash that it comes from.
type blinded struct {
	hash  [sha256.Size]byte
	value string
}

// NewKey returns a random key.
func NewKey() *Key {
	private, err := ecdh.P256().GenerateKey(rand.Reader)
	if err != nil {
		panic(fmt.Sprintf("BUG: no random key: %v", err))
	}
	return &Key{private: private, latest: map[string]blinded{}}
}

// Secret returns the blinded secret, in hexadecimal. purpose keeps a secret that is used for two
// things from being recognised.
//
// The search for a point takes a time that depends on the secret. Its result is kept until the
// secret changes, so that a caller cannot repeat the search and measure it.
func (k *Key) Secret(purpose string, secret []byte) string {
	hash := sha256.Sum256(append(strconv.AppendQuote(nil, purpose), secret...))
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.latest[purpose].hash != hash {
		k.latest[purpose] = blinded{hash, k.search(hash)}
	}
	return k.latest[purpose].value
}

// search hashes x until it is the coordinate of a point, as every second hash is, and blinds that.
func (k *Key) search(x [sha256.Size]byte) string {
	for ; ; x = sha256.Sum256(x[:]) {
		if value, ok := k.multiply(x[:]); ok {
			return value
		}
	}
}

// Again blinds what the Secret of another key has returned.
func (k *Key) Again(value string) (string, error) {
	if x, err := hex.DecodeString(value); err == nil {
		if again, ok := k.multiply(x); ok {
			return again, nil
		}
	}
	return "", errors.New("not a value that a server has blinded")
}

// multiply takes either of the two points with the coordinate x: their products share theirs too.
func (k *Key) multiply(x []byte) (value string, isPoint bool) {
	const compressed, uncompressed = 2, 4 // the first byte of an encoded point
	_, y := elliptic.UnmarshalCompressed(elliptic.P256(), append([]byte{compressed}, x...))
	if y == nil {
		return "", false
	}
	point, err := ecdh.P256().NewPublicKey(append(append([]byte{uncompressed}, x...), y.FillBytes(make([]byte, coordinateBytes))...))
	if err != nil {
		return "", false
	}
	product, err := k.private.ECDH(point)
	return hex.EncodeToString(product), err == nil
}
