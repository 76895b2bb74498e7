package procedures

import (
	"os"
	"strings"
	"testing"

	"ticketing/test/kit/need"
)

const examplesFolder = "../../../docs/examples"

// The conformance suite tests what these programs do with a lock, but it gives them no secrets folder.
func TestTheHTTPExamplesWorkWithTheSetup(t *testing.T) {
	t.Parallel()
	r, c := newSetup(t)
	for _, program := range []string{"/usr/bin/jq", "/usr/bin/php", "/usr/bin/ruby"} {
		need.Program(t, program)
	}
	r.must(os.CopyFS(r.network.path("/usr/examples"), os.DirFS(examplesFolder)))
	r.startCluster()
	r.network.run(operator, "ticketd certs --dir stranger a.example --name locks.example")
	r.network.run(operator, "cp -r ticketd-secrets/clients other-ca && cp stranger/clients/ca.crt other-ca")
	const secure = "https://locks.example:5280"
	for _, example := range []string{"sh /usr/examples/lock.sh", "php /usr/examples/lock.php", "ruby /usr/examples/lock.rb"} {
		for _, try := range []struct{ settings, url, want string }{
			{"KEY=example", secure, "1 under token"},
			{"TICKET_SECRET=wrong", secure, "unauthorized"},
			{"TICKET_SECRETS_DIR=other-ca WAIT=0", secure, "certificate"},
			{"TICKET_SECRETS_DIR=missing", secure, "missing/"},
			{"", "http://locks.example:5280", "must begin with https://"},
		} {
			got := r.network.run(operator, "%secho 1 | %s %s %s 2>&1 || echo has failed", r.exports, try.settings, example, try.url)
			if !strings.Contains(got, try.want) || strings.Contains(got, "has failed") == strings.Contains(got, "under token") {
				t.Errorf("%s %s %s printed %q, want %q", try.settings, example, try.url, got, try.want)
			}
		}
	}
	r.expectNoClearText(c)
}
