package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"ticketing/internal/api"
)

// Run shows the leader's list or, if there is no leader, that of a member that answers.
func (*memberListFlags) Run(a *adminClient, out *output) error {
	c, err := a.meetMembers(out)
	if err != nil {
		return err
	}
	server := c.known.server
	body, err := a.ask(context.Background(), server, http.MethodGet, "/members", nil)
	if err != nil {
		return a.explainMembers(err)
	}
	var list api.MemberList
	if err := decode(server, body, &list); err != nil {
		return err
	}
	a.announce(out, server)
	if !c.known.leads() {
		out.warnf("%s is not the leader, so its list may be out of date", showServer(server))
	}
	if list.Change != nil {
		out.warnf("a change of the members is under way (%s)", list.Change.What)
	}
	return out.result(list, "%s", listTable(list.Members).render(out.paint))
}

// Run removes members.
func (f *memberRemoveFlags) Run(a *adminClient, out *output) error {
	c, err := a.meetMembers(out)
	if err != nil {
		return err
	}
	query, unknown, err := c.queryFor(f.Nodes...)
	if err != nil {
		return err
	}
	for _, node := range unknown {
		out.warnf("node %d is not a member", node) // no error, since the command may be run again
	}
	return c.changeMembers("/members/remove", query, f.DryRun, showList)
}

// Run changes a member's addresses.
func (f *memberSetFlags) Run(a *adminClient, out *output) error {
	c, err := a.meetMembers(out)
	if err != nil {
		return err
	}
	query, _, err := c.queryFor(f.Node)
	if err != nil {
		return err
	}
	query.Set("address", f.Address)
	return c.changeMembers("/members/set", query, f.DryRun, showList)
}

// queryFor names the nodes, and the stores that are listed now. That ties a request to these
// very members, whoever gets their numbers while it is being repeated.
func (c *clusterClient) queryFor(nodes ...int) (query url.Values, unknown []int, err error) {
	var list api.MemberList
	if err := c.convergeJSON(http.MethodGet, "/members", nil, &list); err != nil {
		return nil, nil, err
	}
	query = url.Values{}
	for _, m := range list.Members {
		if m.Store != "" {
			query.Add("store", m.Store)
		}
	}
	for _, node := range nodes {
		query.Add("node", strconv.Itoa(node))
		if !slices.ContainsFunc(list.Members, func(m api.ListedMember) bool { return m.Node == node }) {
			unknown = append(unknown, node)
		}
	}
	return query, unknown, nil
}

// Run moves the leadership.
func (f *memberLeadFlags) Run(a *adminClient, out *output) error {
	c, err := a.meetMembers(out)
	if err != nil {
		return err
	}
	return c.changeMembers("/members/lead", url.Values{"node": {strconv.Itoa(f.Node)}}, false, func(out *output, plan *api.MemberPlan) error {
		return out.result(plan, "node %d is the leader\n", f.Node)
	})
}

// meetMembers is meetCluster for the commands that make no sense on a standalone server.
func (a *adminClient) meetMembers(out *output) (*clusterClient, error) {
	c, err := a.meetCluster(out)
	if err != nil {
		return nil, a.explain(err)
	}
	if c.known.Role == "single" {
		return nil, requestError{fmt.Errorf(`%s is a standalone server, which has no members; "ticketd init --convert" makes it a cluster`, showServer(c.known.server)), reasonRefused}
	}
	return c, nil
}

// explainMembers is explain for the routes that the first releases lack.
func (a *adminClient) explainMembers(err error) error {
	switch responseCode(err) {
	case http.StatusNotFound:
		return explain(fmt.Errorf("%w; this command needs servers of release 1.2.0 or later", err))
	case http.StatusBadRequest:
		return exitError{exitUsage, errors.New(briefly(err))}
	case http.StatusConflict:
		return requestError{errors.New("refused: " + briefly(err)), reasonRefused}
	}
	return explain(err)
}

// changeMembers makes a dry run first, so that the advice is on the screen before anything changes.
func (c *clusterClient) changeMembers(path string, query url.Values, dryRun bool, show func(*output, *api.MemberPlan) error) error {
	var plan api.MemberPlan
	trial := maps.Clone(query)
	trial.Set("dry_run", "true")
	if err := c.convergeJSON(http.MethodPost, path, trial, &plan); err != nil {
		return err
	}
	for _, advice := range plan.Advice {
		c.out.warnf("%s", advice)
	}
	if dryRun {
		c.out.warnf("this is a dry run: nothing was changed")
	} else {
		advice := slices.Clone(plan.Advice) // the answer to a repeated request has none
		if err := c.convergeJSON(http.MethodPost, path, query, &plan); err != nil {
			return err
		}
		plan.Advice = advice
	}
	c.admin.announce(c.out, c.answered)
	return show(c.out, &plan)
}

func (c *clusterClient) convergeJSON(method, path string, query url.Values, v any) error {
	body, err := c.converge(method, path, query)
	if err != nil {
		return c.admin.explainMembers(err)
	}
	return decode(c.answered, body, v)
}

func showList(out *output, plan *api.MemberPlan) error {
	return out.result(plan, "%s", listTable(plan.Members).render(out.paint))
}

// listTable leaves out the kinds of address that no member has.
func listTable(members []api.ListedMember) *table {
	rows := [][]string{{"NODE", "VOTES", "CLIENT", "PEER", "HTTP", "TLS", "WIRE3", "STORE"}}
	for _, m := range members {
		votes := map[bool]string{true: "yes", false: "no"}[m.Voter]
		rows = append(rows, []string{strconv.Itoa(m.Node), votes, m.Client, m.Peer, m.HTTP, m.TLS, m.Wire3, m.Store})
	}
	var t table
	for i, row := range rows {
		var cells []string
		for column, cell := range row {
			if slices.ContainsFunc(rows[1:], func(other []string) bool { return other[column] != "" }) {
				cells = append(cells, cmp.Or(cell, "-"))
			}
		}
		t.add(map[bool]textStyle{true: bold}[i == 0], cells...)
	}
	return &t
}
