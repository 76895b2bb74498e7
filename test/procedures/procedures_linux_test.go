package procedures

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"ticketing/internal/api"
)

const (
	membersPage = "../../docs/MEMBERS.md"

	prepareHeading = "Prepare a machine"
	growHeading    = "From one server to three"
	recoverHeading = "Recover from the loss of a majority"
)

// outcomes has the voters after each block of each procedure.
var outcomes = map[string][]string{
	growHeading:                   {"1=a", "1=a 2=b 3=c"},
	"From three to five and back": {"1=a 2=b 3=c 4=d 5=e", "1=a 2=b 3=c"},
	"Replace a machine":           {"1=a 2=d 3=c", "1=a 2=d 3=c"},
	"Move a member":               {"1=a 2=b 3=c.new", "1=a 2=e 3=c.new"},
	"Renumber everything":         {"1=a.new 2=b.new 3=c.new"},
	recoverHeading:                {"1=a 2=d 3=e"},
}

// This test needs no root, so a page that the others cannot follow is noticed at once.
func TestEveryBlockOfThePageIsFollowed(t *testing.T) {
	want := map[string]int{"": 1, prepareHeading: 1}
	for heading, voters := range outcomes {
		want[heading] = len(voters)
	}
	checkBlocks(t, readBlocks(t, membersPage), want)
}

// withFolder gives a machine its folder from "ticketd certs", which has its later name too.
func withFolder(m *machine) {
	if m != m.site.network {
		m.site.copyFolder(m.name, root, serviceSecrets)
		return
	}
	for _, host := range allHosts {
		m.run(operator, "ticketd certs --name %s %s.example,%[2]s.new.example", sharedName, host)
	}
	m.env = []string{"TICKET_SECRETS_DIR=ticketd-secrets/clients"}
}

func withSecretFiles(m *machine) {
	m.run(root, `cd /etc/ticketd; for name in auth cluster admin; do echo the-secret-that-is-called-$name >$name; done
		chmod 640 *; chgrp ticketd *`)
	if m == m.site.network {
		m.env = []string{"TICKET_AUTH_TOKEN_FILE=/etc/ticketd/auth"}
	}
}

// forSecretFiles makes the changes of the page's section "Without a secrets folder".
var forSecretFiles = strings.NewReplacer(
	"TICKET_SECRETS_DIR=ticketd-secrets/a.example", "TICKET_ADDR="+sharedName+":5225 TICKET_ADMIN_TOKEN_FILE=/etc/ticketd/admin",
	"chown -R ticketd: "+serviceSecrets, "true",
	"TICKETD_SECRETS_DIR="+serviceSecrets,
	"TICKETD_CLUSTER_SECRET_FILE=/etc/ticketd/cluster TICKETD_AUTH_TOKEN_FILE=/etc/ticketd/auth TICKETD_ADMIN_TOKEN_FILE=/etc/ticketd/admin",
	"upgrade --secrets-dir "+serviceSecrets, "upgrade --admin-token-file /etc/ticketd/admin",
	"--address a.example --secrets-dir "+serviceSecrets, "--address a.example", // only in init
	"--secrets-dir "+serviceSecrets, "--cluster-secret-file /etc/ticketd/cluster",
)

// eachWay runs a test twice. The first time, root runs ticketd, with secret files and no TLS. The second time,
// the service's user runs it with folders, and the leader is the member that is least convenient.
func eachWay(t *testing.T, test func(r *reader, h *holder, awkward bool)) {
	for user, way := range map[string]struct {
		equip      func(*machine)
		changes    *strings.Replacer
		standalone string // the settings of the first server
	}{
		root:        {withSecretFiles, forSecretFiles, "LISTEN=0.0.0.0:5225 AUTH_TOKEN_FILE=/etc/ticketd/auth ADMIN_TOKEN_FILE=/etc/ticketd/admin"},
		serviceUser: {withFolder, nil, "SECRETS_DIR=" + serviceSecrets},
	} {
		t.Run("as "+user, func(t *testing.T) {
			t.Parallel()
			r := &reader{site: newSite(t, way.equip), blocks: readBlocks(t, membersPage), runsTicketd: user, changes: way.changes}
			r.follow(r.blocks[""][0])
			r.follow([]string{
				"a# chown -R ticketd: " + serviceSecrets,
				"a# install -d -m 700 -o ticketd -g ticketd /var/lib/ticketd",
				`a# printf 'TICKETD_%s\n' ` + way.standalone + " >>/etc/default/ticketd",
				"a# systemctl start ticketd",
			})
			r.share("a")
			h := r.hold()
			r.procedure(growHeading, h, nil)
			test(r, h, user != root)
		})
	}
}

// procedure follows a section. leaders, unless it is nil, has the node that is to lead before each block, or 0.
func (r *reader) procedure(heading string, h *holder, leaders []int) {
	r.t.Helper()
	for i, block := range r.blocks[heading] {
		if leaders != nil && leaders[i] != 0 {
			r.follow([]string{fmt.Sprint("$ ticket member lead ", leaders[i])})
		}
		r.follow(block)
		h.check()
		r.expectVoters(outcomes[heading][i])
	}
}

func (r *reader) expectVoters(want string) {
	r.t.Helper()
	var list api.MemberList
	r.must(json.Unmarshal([]byte(r.network.run(operator, "%sticket member list --json 2>/dev/null", r.exports)), &list))
	var got []string
	for _, m := range list.Members {
		got = append(got, fmt.Sprintf("%d=%s%s", m.Node, strings.TrimSuffix(m.Client, ".example:5225"), map[bool]string{false: " (no vote)"}[m.Voter]))
	}
	if strings.Join(got, " ") != want {
		r.t.Fatalf("the members are %q, want %q", got, want)
	}
}

func TestALockIsKeptThroughEachProcedure(t *testing.T) {
	for heading, c := range map[string]struct {
		awkwardLeaders []int
		advice, audit  string
	}{
		"From three to five and back": {[]int{3, 4}, "no longer use d.example:5225 and e.example:5225", `request="remove 4 5"`},
		"Replace a machine":           {[]int{2, 3}, "must add d.example:5225", ""},
		"Move a member":               {[]int{3, 2}, "must add c.new.example:5225", `request="set 2 --address e.example"`},
		"Renumber everything":         {[]int{2}, "must add b.new.example:5225", `request="set 3 --address c.new.example"`},
	} {
		t.Run(heading, func(t *testing.T) {
			t.Parallel()
			eachWay(t, func(r *reader, h *holder, awkward bool) {
				r.procedure(heading, h, map[bool][]int{true: c.awkwardLeaders}[awkward])
				if !strings.Contains(r.printed, c.advice) {
					r.t.Errorf("no command has said %q", c.advice)
				}
				if !strings.Contains(r.logs(), c.audit) {
					r.t.Errorf("no member has logged %s", c.audit)
				}
				r.restartEach(h)
				if code := h.finish(); code != 0 {
					r.t.Errorf("the holder has exited with %d", code)
				}
			})
		})
	}
}

// restartEach shows that the members' stores and settings are fit for the next start.
func (r *reader) restartEach(h *holder) {
	for _, host := range r.shared {
		r.follow([]string{host[:1] + "# systemctl restart ticketd", "$ until ticket status | grep '^OK.* 3 voters'; do sleep 1; done"})
	}
	h.check()
}

func (r *reader) logs() (all string) {
	for name := range r.machines {
		all += r.logOf(name)
	}
	return all
}

// The holder's key goes to a waiter only after the holder's lease, and with a higher token.
func TestRecoveryWaitsForTheOldLeases(t *testing.T) {
	t.Parallel()
	const lease, exitLost = 30 * time.Second, 76
	eachWay(t, func(r *reader, h *holder, awkward bool) {
		if awkward {
			r.follow([]string{"$ ticket member lead 2"})
		}
		type grant struct {
			token string
			at    time.Time
		}
		granted, lost := make(chan grant), time.Now()
		block := r.blocks[recoverHeading][0]
		r.follow(block[:len(block)-1]) // the last line waits for the end of the period
		go func() {
			token, _ := r.network.try(operator, asClient+"ticket run kept --wait 2m -- printenv TICKET_TOKEN 2>/dev/null")
			granted <- grant{token, time.Now()}
		}()
		if status := r.network.run(operator, "%sticket status", r.exports); !strings.Contains(status, "no lock is granted for another") {
			r.t.Errorf("ticket status does not show the waiting period:\n%s", status)
		}
		r.follow(block[len(block)-1:])
		next := <-granted
		if waited := next.at.Sub(lost); waited < lease {
			r.t.Errorf("the key was granted again after %v", waited)
		}
		h.rises(next.token)
		if code := h.finish(); code != exitLost {
			r.t.Errorf("the old holder has exited with %d", code)
		}
		r.expectVoters(outcomes[recoverHeading][0])
	})
}
