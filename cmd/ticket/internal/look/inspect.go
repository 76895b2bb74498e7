package look

import (
	"cmp"
	"context"
	"sync"

	"ticketing/client"
	"ticketing/cmd/ticket/internal/input"
	"ticketing/cmd/ticket/internal/output"
	"ticketing/cmd/ticket/internal/remote"
	"ticketing/internal/api"
)

// InspectFlags is the command "ticket inspect".
type InspectFlags struct {
	Key  input.Key `arg:"" help:"Key to ask about. Leave it out with --pool."`
	Pool string    `type:"path" default:"" replaces:"key" env:"-" placeholder:"FILE" help:"Instead of one key, show each device in this file, which is that of ticket run --pool (default: none)."`
}

// Help is printed below the flags.
func (*InspectFlags) Help() string {
	return `It asks the leader's lock port, as the client libraries do, and shows no token. Of several holders it describes one. Exits with 0 whether or not the key is held, and with 1 if that is unknown, as in a waiting period if the servers know of no holder. The answer can be out of date when you read it, so only an acquire tells you that you may work.

With --pool, each device is free, held, reserved for a waiter that needs more devices, or marked as out in the file. A device that is out is idle once it shows no holder.

Examples:

    ticket inspect scheduler
    ticket inspect scheduler --json
    printf 'board/a\nboard/b out\n' > boards && ticket inspect --pool boards`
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
func (f *InspectFlags) Run(g *remote.Globals, out *output.Streams) error {
	if f.Pool != "" {
		return f.inspectPool(g, out)
	}
	all, err := inspect(g, []string{string(f.Key)})
	if err != nil {
		return g.Folder.Advise(err)
	}
	found := all[0]
	key, result := output.Printable(found.Key), inspectionOf(found)
	if found.Holders == 0 {
		return out.Result(result, "%s is not held; %d waiting\n", key, found.Waiters)
	}
	return out.Result(result, "%s is held %s; %d waiting\n", key, HeldLockOf(found).ByWhom(string(f.Key)), found.Waiters)
}

func inspectionOf(found *client.Inspection) inspection {
	result := inspection{Key: found.Key, Holders: found.Holders, Waiters: found.Waiters}
	if found.Holders > 0 {
		result.Holder = &inspectedHolder{
			Note:       found.Note,
			Address:    found.Address,
			HeldS:      found.HeldFor.Seconds(),
			RemainingS: found.Remaining.Seconds(),
			Done:       found.Done,
		}
	}
	return result
}

// HeldLockOf returns what an inspection says about the holder.
func HeldLockOf(found *client.Inspection) HeldLock {
	return HeldLock{
		Key:        found.Key,
		Holders:    found.Holders,
		Client:     api.Client{Note: found.Note, Address: found.Address},
		HeldS:      found.HeldFor.Seconds(),
		RemainingS: found.Remaining.Seconds(),
		Done:       found.Done,
	}
}

// inspect does without Globals.Request, which would take a connection that a full server reserves for holders.
func inspect(g *remote.Globals, keys []string) ([]*client.Inspection, error) {
	ctx, cancel := context.WithTimeout(context.Background(), remote.LeaderAllowance)
	defer cancel()
	c, err := g.Dial(ctx, remote.ClientLog{Out: g.Out})
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return InspectAll(ctx, c, keys)
}

// InspectAll asks about all keys at once, so that the answers are of nearly the same moment.
func InspectAll(ctx context.Context, c *client.Client, keys []string) ([]*client.Inspection, error) {
	found, errs := make([]*client.Inspection, len(keys)), make([]error, len(keys))
	var calls sync.WaitGroup
	for i, key := range keys {
		calls.Go(func() { found[i], errs[i] = c.Inspect(ctx, key) })
	}
	calls.Wait()
	if err := cmp.Or(errs...); err != nil {
		return nil, err
	}
	return found, nil
}
