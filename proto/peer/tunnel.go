package peer

import "bytes"

// tunnelMagic replaces the Program in the nonce of a dialler that wants a tunnel.
const tunnelMagic = "tunnel/1"

func (h *hello) member() Member {
	return Member{h.node, h.store, programOf(&h.nonce), bytes.HasPrefix(h.nonce[:], []byte(tunnelMagic))}
}
