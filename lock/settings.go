package lock

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// Settings affect answers. They are stored in the log, so that a replay does not depend on
// the current flags.
type Settings struct {
	Version             uint32 // of the rules; a table panics on a newer one
	MaxKeys             uint32 // holds and reserved keys together
	MaxWaiters          uint32 // waiting acquires in all
	MaxWaitersPerKey    uint32
	WaitZeroBlocks      bool   // wait 0 waits without limit
	ReleaseOnDisconnect bool   // a grant ends with its connection
	TakeOverExpired     bool   // a standalone server: an expired key is taken over by the next acquire
	TokenSeed           uint64 // the first token is above the highest of all settings so far

	// These two need rules 4.

	// RaiseTokens puts later tokens above TokenSeed too, as TakeOverExpired does from rules 3 on. Members
	// on disk set it, because all their stores may be old copies.
	RaiseTokens bool
	// GrantAfter is the length of the waiting period. It counts only in the first entry of a log.
	GrantAfter Time

	// MayWaive lets a later leader end that period. It needs rules 8.
	MayWaive bool
}

// raisesTokens reports whether the token counter rises to the seed.
func (s *Settings) raisesTokens() bool {
	return s.TakeOverExpired && s.Version >= ExtendedVersion || s.RaiseTokens && s.Version >= ReleaseLaterVersion
}

func (s *Settings) keyCap() int    { return int(min(s.MaxKeys, CountMax)) }
func (s *Settings) waiterCap() int { return int(min(s.MaxWaiters, CountMax)) }

const settingsLen = 4*4 + 1 + 8

const (
	flagWaitZeroBlocks = 1 << iota
	flagReleaseOnDisconnect
	flagTakeOverExpired
	flagRaiseTokens
	flagGrantAfter
	flagMayWaive
	flagsKnown = 1<<iota - 1
)

// AppendSettings appends s to b: 25 bytes, the version first, and 8 more if it has GrantAfter.
func AppendSettings(b []byte, s Settings) []byte {
	b = binary.BigEndian.AppendUint32(b, s.Version)
	b = binary.BigEndian.AppendUint32(b, s.MaxKeys)
	b = binary.BigEndian.AppendUint32(b, s.MaxWaiters)
	b = binary.BigEndian.AppendUint32(b, s.MaxWaitersPerKey)
	b = append(b, s.flags())
	b = binary.BigEndian.AppendUint64(b, s.TokenSeed)
	if s.GrantAfter != 0 {
		b = binary.BigEndian.AppendUint64(b, uint64(s.GrantAfter))
	}
	return b
}

func (s *Settings) flags() byte {
	var f byte
	if s.WaitZeroBlocks {
		f |= flagWaitZeroBlocks
	}
	if s.ReleaseOnDisconnect {
		f |= flagReleaseOnDisconnect
	}
	if s.TakeOverExpired {
		f |= flagTakeOverExpired
	}
	if s.RaiseTokens {
		f |= flagRaiseTokens
	}
	if s.GrantAfter != 0 {
		f |= flagGrantAfter
	}
	if s.MayWaive {
		f |= flagMayWaive
	}
	return f
}

// DecodeSettings reads what AppendSettings wrote, and refuses what a newer
// version wrote.
func DecodeSettings(b []byte) (Settings, error) {
	if len(b) >= 4 {
		if err := checkVersion(binary.BigEndian.Uint32(b)); err != nil {
			return Settings{}, err
		}
	}
	var flags byte
	if len(b) >= settingsLen {
		flags = b[16]
	}
	if flags&^flagsKnown != 0 {
		return Settings{}, fmt.Errorf("lock: settings with unknown flags %#x", flags)
	}
	want := settingsLen
	if flags&flagGrantAfter != 0 {
		want += 8
	}
	if len(b) != want {
		return Settings{}, fmt.Errorf("lock: settings of %d bytes, want %d", len(b), want)
	}
	s := Settings{
		Version:             binary.BigEndian.Uint32(b),
		MaxKeys:             binary.BigEndian.Uint32(b[4:]),
		MaxWaiters:          binary.BigEndian.Uint32(b[8:]),
		MaxWaitersPerKey:    binary.BigEndian.Uint32(b[12:]),
		WaitZeroBlocks:      flags&flagWaitZeroBlocks != 0,
		ReleaseOnDisconnect: flags&flagReleaseOnDisconnect != 0,
		TakeOverExpired:     flags&flagTakeOverExpired != 0,
		TokenSeed:           binary.BigEndian.Uint64(b[17:]),
		RaiseTokens:         flags&flagRaiseTokens != 0,
		MayWaive:            flags&flagMayWaive != 0,
	}
	if flags&flagGrantAfter != 0 {
		if s.GrantAfter = Time(binary.BigEndian.Uint64(b[settingsLen:])); s.GrantAfter == 0 {
			return Settings{}, errors.New("lock: settings with a waiting period of no length")
		}
	}
	return s, nil
}
