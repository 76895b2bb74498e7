package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"ticketing/internal/api"
)

// postUntilDecided repeats a request at the leader, as the routes for the members require.
func (c *trio) postUntilDecided(path string) (code int, body string) {
	c.t.Helper()
	c.settle(func() (err error) {
		if code, body, err = c.AdminPost(c.t.Context(), c.leader(), path); err == nil && code != http.StatusOK && code != http.StatusConflict {
			err = fmt.Errorf("%s: %d, %s", path, code, body)
		}
		return err
	})
	return code, body
}

func TestMembersAreChangedOverHTTP(t *testing.T) {
	t.Parallel()
	c := servingTrio(t)
	c.must(c.AwaitSettled(t.Context()))
	stays, dies := c.followers()
	list, err := c.Members(t.Context(), stays)
	c.must(err)
	c.must(c.Kill(dies))
	c.wait("the dead member is noticed", func() bool { return strings.Contains(c.metrics(c.leader()), "ticketd_unanswered_addresses 1") })
	logs := func() string { return c.Log(1) + c.Log(2) + c.Log(3) }
	plan := func(path string) (p api.MemberPlan) {
		t.Helper()
		if code, body := c.postUntilDecided(path); code != http.StatusOK || json.Unmarshal([]byte(body), &p) != nil {
			t.Fatalf("%s: %d, %s", path, code, body)
		}
		return p
	}

	for path, reason := range map[string]string{
		fmt.Sprint("/members/remove?node=", stays):                "cost the quorum",
		fmt.Sprint("/members/set?address=192.0.2.1&node=", stays): "cost the quorum",
		fmt.Sprint("/members/lead?node=", dies):                   "does not answer",
		"/members/remove?node=1&node=2&node=3&dry_run=true":       "no voter",
		"/members/set?address=192.0.2.1&node=6":                   "no node 6",
	} {
		if code, body := c.postUntilDecided(path); code != http.StatusConflict || !strings.Contains(body, reason) {
			t.Errorf("%s: %d, %s", path, code, body)
		}
	}
	remove := fmt.Sprint("/members/remove?node=", dies)
	if p := plan(remove + "&dry_run=true"); p.Done || len(p.Members) != 2 || !strings.Contains(fmt.Sprint(p.Advice), list.Members[dies-1].Client) {
		t.Errorf("a dry run gives %+v", p)
	}
	if strings.Contains(logs(), "change of members") {
		t.Error("a refusal or a dry run was audited as a change")
	}
	if p := plan(remove + "&store=" + list.Members[stays-1].Store); len(p.Members) != 3 {
		t.Errorf("a request for another store has left %+v", p.Members)
	}
	for range 2 {
		if p := plan(remove + "&store=" + list.Members[dies-1].Store); !p.Done || len(p.Members) != 2 {
			t.Errorf("the removal gives %+v", p)
		}
	}
	if want := fmt.Sprintf(`msg="change of members" request="remove %d" by=127.`, dies); !strings.Contains(logs(), want) {
		t.Errorf("no audit line %s", want)
	}

	plan(fmt.Sprint("/members/lead?node=", stays))
	c.settle(func() error {
		s, err := c.Status(t.Context(), stays)
		if err != nil || s.Role != "leader" || len(s.Members) != 2 || s.SurvivesLoss || s.Problem == nil || s.Problem.Title != "Only two voters" {
			return fmt.Errorf("%v: the status is %+v, with the problem %+v", err, s, s.Problem)
		}
		return nil
	})
	if page := c.metrics(stays); !strings.Contains(page, `ticketd_members{kind="voter"} 2`) || !strings.Contains(page, "ticketd_unanswered_addresses 0") {
		t.Errorf("the metrics are:\n%s", page)
	}
}
