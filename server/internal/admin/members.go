package admin

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"ticketing/consensus"
	"ticketing/internal/memberaddr"
)

// members shows the list in force.
func (h *handler) members(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), answerTimeout)
	defer cancel()
	list, err := h.source.Members(ctx)
	if err != nil {
		fail(w, err)
		return
	}
	writeJSON(w, list)
}

// memberRoute describes the parameters of one kind of change. All kinds take dry_run too.
type memberRoute struct {
	names, lists []string
	read         func(url.Values) (MemberChange, error)
}

var memberChanges = map[string]memberRoute{
	"/members/remove": {names: []string{"node", "store"}, lists: []string{"node", "store"}, read: readRemove},
	"/members/set":    {names: []string{"node", "address", "store"}, lists: []string{"store"}, read: readSet},
	"/members/lead":   {names: []string{"node"}, read: readLead},
}

// changeMembers answers with 200 only once the change is done. One that takes longer than
// answerTimeout gets 503, so that no script goes on to wipe a member that is still needed.
func (h *handler) changeMembers(route memberRoute) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		change, err := route.parse(w, r)
		if err != nil {
			badRequest(w, err)
			return
		}
		ctx, cancel := context.WithTimeout(r.Context(), answerTimeout)
		defer cancel()
		plan, err := h.source.ChangeMembers(ctx, change)
		if err != nil {
			writeOutcome(w, r, err)
			return
		}
		plan.Advice = notNil(plan.Advice)
		writeJSON(w, plan)
	}
}

func (route memberRoute) parse(w http.ResponseWriter, r *http.Request) (MemberChange, error) {
	v, err := readParamsWithLists(w, r, route.lists, slices.Concat(route.names, []string{"dry_run"})...)
	if err != nil {
		return MemberChange{}, err
	}
	// An empty value is most likely an unset variable, and must not make the change for real.
	dryRun := v.Get("dry_run")
	if v.Has("dry_run") && dryRun != "true" && dryRun != "false" {
		return MemberChange{}, fmt.Errorf("dry_run %q: expected true or false", dryRun)
	}
	change, err := route.read(v)
	change.DryRun, change.By = dryRun == "true", r.RemoteAddr
	for _, text := range v["store"] {
		id, err := hex.DecodeString(text)
		if err != nil || len(id) != len(consensus.StoreID{}) {
			return change, fmt.Errorf("store %q: expected an ID as /members shows it", text)
		}
		change.Stores = append(change.Stores, consensus.StoreID(id))
	}
	return change, err
}

func readRemove(v url.Values) (c MemberChange, err error) {
	if !v.Has("node") {
		return c, errors.New("missing required parameter: node")
	}
	for _, text := range v["node"] {
		node, err := readNode(text)
		if err != nil {
			return c, err
		}
		if node > consensus.MaxMembers { // it is "not a member", but that would hide a typo such as 23 for 2 and 3
			return c, fmt.Errorf("node %d: members are numbered from 1 to %d", node, consensus.MaxMembers)
		}
		c.Remove = append(c.Remove, node)
	}
	slices.Sort(c.Remove)
	c.Remove = slices.Compact(c.Remove)
	return c, nil
}

func readSet(v url.Values) (c MemberChange, err error) {
	if c.Address = v.Get("address"); c.Address == "" {
		return c, errors.New("missing required parameter: address")
	}
	if _, err := memberaddr.ParseAddress(c.Address, consensus.Addresses{}); err != nil {
		return c, err
	}
	c.Set, err = readNode(v.Get("node"))
	return c, err
}

func readLead(v url.Values) (c MemberChange, err error) {
	c.Lead, err = readNode(v.Get("node"))
	return c, err
}

func readNode(text string) (int, error) {
	node, err := strconv.ParseUint(text, 10, 8)
	if err != nil || node == 0 {
		return 0, fmt.Errorf("node %q: expected the number of a member", text)
	}
	return int(node), nil
}
