package peer

import "ticketing/consensus"

const (
	// clusterMax is the longest name of a cluster, in bytes.
	clusterMax = 255

	// helloBodyMax is the largest body of a hello, in bytes.
	helloBodyMax = helloFixedBytes + clusterMax

	// reasonMax is the longest reason for a rejection, in bytes.
	reasonMax = 400

	// bodyMax is the largest body of a frame, in bytes.
	bodyMax = consensus.MaxMessage
)

const _ = uint(bodyMax - reasonMax)
