package operate

import (
	"context"
	"fmt"

	"ticketing/cmd/ticket/internal/output"
	"ticketing/cmd/ticket/internal/remote"
)

// Run activates the newest rules.
func (*UpgradeFlags) Run(a *remote.AdminClient, out *output.Streams) error {
	if err := a.Change(out, "/upgrade", nil); err != nil {
		return err
	}
	leader, err := a.FindLeader()
	if err != nil {
		return a.Explain(err)
	}
	// A leader of the old release knows no newer rules, and so reports success.
	for _, m := range leader.Members {
		if s := a.StatusOfMember(context.Background(), leader, m.HTTP); s != nil && s.Rules.Newest > leader.Rules.Newest {
			return fmt.Errorf("cannot switch to rules %d, because %s still runs %s: upgrade all members first",
				s.Rules.Newest, leader.NameNodes(leader.Node), output.Printable(leader.Version))
		}
	}
	return out.Result(struct {
		Upgraded bool `json:"upgraded"`
	}{true}, "rules %d are active, which are the newest that the servers know\n", leader.Rules.Newest)
}
