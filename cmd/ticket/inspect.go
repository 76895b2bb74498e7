package main

import (
	"context"

	"ticketing/client"
	"ticketing/internal/api"
)

type inspectFlags struct {
	Key lockKey `arg:"" help:"Key to ask about."`
}

// Help is printed below the flags.
func (*inspectFlags) Help() string {
	return `It asks the leader's lock port, as the client libraries do, and shows no token. Of several holders it describes one. Exits with 0 whether or not the key is held, and with 1 if that is unknown, as in a waiting period. The answer can be out of date when you read it, so only an acquire tells you that you may work.

Examples:

    ticket inspect scheduler
    ticket inspect scheduler --json`
}

// inspection is the JSON result of inspect.
type inspection struct {
	Key     string           `json:"key"`
	Holders int              `json:"holders"`
	Waiters int              `json:"waiters"`
	Holder  *inspectedHolder `json:"holder"` // nil if nobody holds the key
}

type inspectedHolder struct {
	Note       string  `json:"note"`
	Address    string  `json:"address"`
	HeldS      float64 `json:"held_s"`
	RemainingS float64 `json:"remaining_s"`
	Done       bool    `json:"done"`
}

// Run prints who holds a key.
func (f *inspectFlags) Run(g *globals, out *output) error {
	found, err := f.ask(g)
	if err != nil {
		return g.folder.advise(err)
	}
	key := printable(found.Key)
	result := inspection{Key: found.Key, Holders: found.Holders, Waiters: found.Waiters}
	if found.Holders == 0 {
		return out.result(result, "%s is not held; %d waiting\n", key, found.Waiters)
	}
	result.Holder = &inspectedHolder{
		Note:       found.Note,
		Address:    found.Address,
		HeldS:      found.HeldFor.Seconds(),
		RemainingS: found.Remaining.Seconds(),
		Done:       found.Done,
	}
	held := heldLock{
		Key:        found.Key,
		Holders:    found.Holders,
		Client:     api.Client{Note: found.Note, Address: found.Address},
		HeldS:      result.Holder.HeldS,
		RemainingS: result.Holder.RemainingS,
		Done:       found.Done,
	}
	return out.result(result, "%s is held %s; %d waiting\n", key, held.byWhom(keyList(f.Key)), found.Waiters)
}

// ask does without globals.request, which would take a connection that a full server reserves for holders.
func (f *inspectFlags) ask(g *globals) (*client.Inspection, error) {
	ctx, cancel := context.WithTimeout(context.Background(), leaderAllowance)
	defer cancel()
	c, err := g.dial(ctx, clientLog{out: g.out})
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return c.Inspect(ctx, string(f.Key))
}
