package peer

import (
	"bytes"
	"cmp"
	"encoding/binary"
)

// Program is what a member says about the program that it runs. It travels at the start
// of the nonce, where the proofs cover it too:
//
//	"rules" 5 | version 2 | stay 1 | random 24
type Program struct {
	Rules uint32 // the newest version of the rules that it knows; 0: it does not say
	Stay  bool   // it objects to the automatic switch to newer rules
}

// rulesOfVisitor returns the newest rules of a program that has said these in a question or a Presence.
// One that says none knows only rules 4, and must be refused as too old.
func rulesOfVisitor(said uint32) uint32 { return cmp.Or(said, 4) }

const programMagic = "rules"

func (p Program) stamp(nonce *[nonceBytes]byte) {
	rest := nonce[copy(nonce[:], programMagic):]
	binary.BigEndian.PutUint16(rest, uint16(p.Rules))
	rest[2] = 0
	if p.Stay {
		rest[2] = 1
	}
}

func programOf(nonce *[nonceBytes]byte) Program {
	rest, ok := bytes.CutPrefix(nonce[:], []byte(programMagic))
	if !ok || rest[2] > 1 {
		return Program{}
	}
	return Program{Rules: uint32(binary.BigEndian.Uint16(rest)), Stay: rest[2] == 1}
}
