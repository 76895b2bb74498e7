package external

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"net/url"
	"slices"

	"ticketing/internal/credentials"
	"ticketing/internal/quota"
	"ticketing/proto"
)

const (
	// keyRestBytes is the room that the workloads need in a key, after the run's prefix.
	keyRestBytes = 32
	// extraConnections are those of a run beyond one for each client, as for the workload inspect.
	extraConnections = 10
)

// fitToRights chooses keys that the client secret may lock. A missing right would look like a key that is never free.
func (a *attacher) fitToRights(ctx context.Context, server url.URL) (err error) {
	c := a.cluster
	identity := credentials.Unrestricted()
	if a.hasRightsFile {
		asClient := c.admin
		asClient.Secret = string(c.Secret)
		identity = new(credentials.Identity)
		if err := asClient.GetJSON(ctx, server.String()+"/rights", identity); err != nil {
			return fmt.Errorf("ask for the rights of the client secret: %w", err)
		}
	}
	// Not from the seed: locks of an earlier run may still be held.
	usual := "jepsen-" + rand.Text()[:8] + "-"
	if c.KeyPrefix, err = writablePrefix(identity, usual); err != nil {
		return err
	}
	if c.KeyPrefix != usual {
		a.Note(fmt.Sprintf("the keys begin with %s, which the secret of %s may lock", c.KeyPrefix, identity.Name))
	}
	c.HasQuota = identity.Quota != quota.Quota{}
	if needed := a.Clients + extraConnections; identity.Connections != 0 && identity.Connections < needed {
		a.Note(fmt.Sprintf("the run may open %d connections, but %s has max_connections = %d: if it fails, lower --clients",
			needed, identity.Name, identity.Connections))
	}
	return nil
}

// writablePrefix returns usual if the identity may lock such keys, and otherwise puts its shortest prefix in front.
func writablePrefix(identity *credentials.Identity, usual string) (string, error) {
	if identity.May(credentials.Write, usual) {
		return usual, nil
	}
	const advice = `give --auth-token-file a secret that has write = ["jepsen-"] in the rights file`
	if len(identity.Write) == 0 {
		return "", fmt.Errorf("the secret of %s may lock no key: %s", identity.Name, advice)
	}
	shortest := slices.MinFunc(identity.Write, func(a, b string) int { return cmp.Compare(len(a), len(b)) })
	if len(shortest)+len(usual)+keyRestBytes > proto.KeyMaxBytes {
		return "", fmt.Errorf("the prefixes of %s leave no room for the keys of a run: %s", identity.Name, advice)
	}
	return shortest + usual, nil
}
