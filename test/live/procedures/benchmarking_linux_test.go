package procedures

import (
	"flag"
	"os"
	"regexp"
	"strings"
	"testing"

	"ticketing/test/kit/markdown"
	"ticketing/test/kit/need"
)

const benchmarkingPage = "../../../docs/BENCHMARKING.md"

var keptReport = flag.String("bench-report", "", "file that keeps the report of docs/BENCHMARKING.md, for its picture")

// benchmarkingSteps are the headings of the page that have commands, in its order.
var benchmarkingSteps = []struct {
	heading string
	blocks  int
}{
	{"Install the tool", 1}, {"Measure your cluster", 1}, {"Set up Redis and etcd", 2}, {"Measure them", 1},
	{"Draw the results", 1}, {"See what a change of leader costs", 1}, {"Clean up", 1},
}

func TestEveryCommandOfTheBenchmarkingPageIsFollowed(t *testing.T) {
	want := map[string]int{}
	for _, step := range benchmarkingSteps {
		want[step.heading] = step.blocks
	}
	checkBlocks(t, commandBlocks(t, benchmarkingPage), want)
}

// It takes all the processor time that it can get, so it does not run beside the other tests.
func TestTheBenchmarkingPage(t *testing.T) {
	r := &reader{site: newSite(t, func(*machine) {}), blocks: readBlocks(t, setupPage), runsTicketd: root}
	for _, name := range []string{"redis-server", "etcd"} {
		program := need.Program(t, name)
		for _, host := range memberHosts {
			r.machine(host).run(root, "[ %s -ef /usr/bin/%s ] || ln -sf %[1]s /usr/bin/%s", program, name)
		}
	}
	commands := commandBlocks(t, benchmarkingPage)
	r.installTools(commands[benchmarkingSteps[0].heading][0])
	r.share(memberHosts...)
	r.follow(withShortWait(r.blocks[startHeading][0]))
	r.follow(r.blocks[healthHeading][0])

	r.printed = ""
	for _, step := range benchmarkingSteps[1:] {
		for _, lines := range commands[step.heading] {
			r.follow(lines)
		}
	}

	page, err := os.ReadFile(benchmarkingPage)
	r.must(err)
	printed := withoutFigures(r.printed)
	for line := range strings.Lines(withoutFigures(strings.Join(markdown.Texts(string(page), "text", ""), ""))) {
		if !strings.Contains(printed, line) {
			t.Errorf("the page shows output that the commands do not print: %q", line)
		}
	}
	if rowsWithoutErrors := regexp.MustCompile(`(?m)^ +(\d+|max)( +[1-9]\d*){4} +0 `).FindAllString(r.printed, -1); len(rowsWithoutErrors) != 3*5 {
		t.Errorf("%d runs of the three sweeps have pairs and no errors", len(rowsWithoutErrors))
	}
	r.expectFairReport(r.network.read(operatorHome, "report.html"))
}

var (
	figure = regexp.MustCompile(` *(\d[\d.]*|VERSION)`)
	// loadRemark is what ticketbench adds on a busy machine.
	loadRemark = regexp.MustCompile(`(?m) +(rate missed|generator limited).*$|^the generator was the limit.*\n`)
)

func withoutFigures(output string) string {
	return figure.ReplaceAllString(loadRemark.ReplaceAllString(output, ""), " N")
}

// expectFairReport checks that the three systems really had the settings that the page promises.
func (r *reader) expectFairReport(report string) {
	if *keptReport != "" {
		r.must(os.WriteFile(*keptReport, []byte(report), 0o644))
	}
	for name, values := range map[string][]string{
		"tls": {"true", "true", "true"}, "voters": {"3", "", ""}, "memory": {"false", "", ""},
		"replicas": {"", "2", ""}, "redis-wait": {"", "1", ""}, "appendfsync": {"", "always", ""}, "tls-replication": {"", "yes", ""},
		"members": {"", "", "3"}, "peer-tls": {"", "", "true"},
	} {
		if row := "<th>" + name + "</th><td>" + strings.Join(values, "</td><td>") + "</td>"; !strings.Contains(report, row) {
			r.t.Errorf("the report lacks %s", row)
		}
	}
	unwanted := strings.Fields(r.network.run(operator, "cat ticketd-secrets/ca/*-secret"))
	for _, text := range append(unwanted, "not recorded", "did not get the same load") {
		if strings.Contains(report, text) {
			r.t.Errorf("the report has %q", text)
		}
	}
}
