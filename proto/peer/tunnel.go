package peer

import "bytes"

// tunnelMagic replaces the Program in the nonce of a dialler that wants a tunnel.
const tunnelMagic = "tunnel/1"

func (h *hello) member() Member {
	return Member{
		Node: h.node, Store: h.store, Program: programOf(&h.nonce),
		Tunnel:  bytes.HasPrefix(h.nonce[:], []byte(tunnelMagic)),
		Visitor: bytes.HasPrefix(h.nonce[:], []byte(visitMagic)),
	}
}
