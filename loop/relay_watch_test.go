package loop

import (
	"testing"

	"ticketing/proto"
	"ticketing/proto/peer"
	"ticketing/test/kit/require"
)

func TestAWatchIsServedThroughARelay(t *testing.T) {
	c := startRelayCluster(t, nil)
	cl := c.follower().connect(t)
	cl.write(proto.AppendRelayRequest(nil, proto.RelayRequest{Key: []byte("k"), MayWatch: true}))
	require.Value(cl.In.ReadString('\n'))
	if got := require.Value(cl.Next()); got.Op != 'N' {
		t.Fatalf("the relay begins with %+v", got)
	}
	cl.write(proto.AppendWatch(nil, proto.WatchRequest{Number: 7, Key: []byte("k")}))
	token := c.leaderProcess().connect(t).acquire(1, "k").Token
	if got := require.Value(cl.Next()); got.Op != 'F' || got.Owner != 7 || got.Token != token {
		t.Errorf("got %+v, want token %d", got, token)
	}
}

func TestALeaderWithoutWatchesAcceptsTheHandshakeOfARelayedClient(t *testing.T) {
	random, secret := new([proto.NonceBytes]byte), []byte("secret")
	random[0] = 0xc0 // a w in base64
	old := proto.Capabilities{Stamps: true, Relays: true, MaxLeaseMillis: 9}
	offer := old
	offer.Watches = true
	told := withoutWatches(peer.RelayedClient{Nonce: string(offer.Nonce(random))}, string(secret))
	leader, nonce := proto.Challenge{Nonce: old.Nonce(random)}, proto.Challenge{Nonce: []byte(told.Nonce)}
	if !leader.Covers(&nonce) || !nonce.Covers(&leader) || nonce.MaxLeaseMillis() != 9 || !proto.CheckNonceDigest([][]byte{secret}, nonce.Nonce, []byte(told.Digest)) {
		t.Errorf("the leader is told %+v", told)
	}
}
