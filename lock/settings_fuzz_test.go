package lock

import (
	"bytes"
	"testing"
)

// FuzzSettingsAndUpgrade: each has one encoding, and no payload is both an upgrade and a batch.
func FuzzSettingsAndUpgrade(f *testing.F) {
	f.Add(AppendSettings(nil, Settings{Version: Version, MaxKeys: 1 << 20, MaxWaiters: 9, TakeOverExpired: true, TokenSeed: 1 << 50}))
	f.Add(EncodeUpgrade(Version))
	f.Fuzz(func(t *testing.T, b []byte) {
		if s, err := DecodeSettings(b); err == nil && (s.Version > Version || !bytes.Equal(AppendSettings(nil, s), b)) {
			t.Errorf("%x is read as %+v", b, s)
		}
		if version, ok := DecodeUpgrade(b); ok {
			if _, err := Decode(b); err == nil || !bytes.Equal(EncodeUpgrade(version), b) {
				t.Errorf("%x is read as an upgrade to %d, and as a batch with the error %v", b, version, err)
			}
		}
	})
}
