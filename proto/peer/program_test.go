package peer

import (
	"bytes"
	"testing"
)

func TestTheProgramTravelsInANonceThatStaysRandom(t *testing.T) {
	for _, p := range []Program{{Rules: 2}, {Rules: 300, Stay: true}} {
		self := &Identity{Cluster: "blue", Node: 1, Program: p}
		got, _, err := readHello(bytes.NewReader(newHello(self, 2).append(nil)))
		if err != nil {
			t.Fatal(err)
		}
		if programOf(&got.nonce) != p {
			t.Errorf("%+v arrives as %+v", p, programOf(&got.nonce))
		}
		if got.nonce == newHello(self, 2).nonce {
			t.Errorf("nonce %x twice", got.nonce)
		}
	}
}

func TestTheNonceOfAnOlderProgramSaysNothing(t *testing.T) {
	for _, start := range []string{"", "ruler\x00\x03\x00", "rules\x00\x03\x02"} {
		var nonce [nonceBytes]byte
		copy(nonce[:], start)
		if p := programOf(&nonce); p != (Program{}) {
			t.Errorf("%q is read as %+v", start, p)
		}
	}
}
