package families

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestEachFamilyIsDescribedOnceAboveAllItsSamples(t *testing.T) {
	var page strings.Builder
	Describe(&page, []byte(`ticketd_members{kind="voter"} 3
ticketd_batch_requests_bucket{le="+Inf"} 2
ticketd_members{kind="spare"} 0
ticketd_batch_requests_sum 5
process_of_another_platform 1
`))
	want := `# HELP ticketd_members Members in the list that is in force, by kind.
# TYPE ticketd_members gauge
ticketd_members{kind="voter"} 3
ticketd_members{kind="spare"} 0
# HELP ticketd_batch_requests Requests in a round of the sequencer, in a sample of the rounds.
# TYPE ticketd_batch_requests histogram
ticketd_batch_requests_bucket{le="+Inf"} 2
ticketd_batch_requests_sum 5
# HELP process_of_another_platform A figure of the Go runtime or of the operating system.
# TYPE process_of_another_platform untyped
process_of_another_platform 1
`
	if page.String() != want {
		t.Errorf("got:\n%s", &page)
	}
}

func TestAMetricWithoutADescriptionIsRefused(t *testing.T) {
	defer func() {
		if got := fmt.Sprint(recover()); !strings.Contains(got, "ticketd_keys_count needs a line") {
			t.Errorf("got %s", got)
		}
	}()
	Describe(io.Discard, []byte("ticketd_keys_count 1\n"))
}

func TestTheCatalogueIsWellFormed(t *testing.T) {
	form := regexp.MustCompile(`^([a-z_]+) (counter|gauge|histogram|summary|untyped) [^\\]+\.\n$`)
	previous := ""
	for line := range strings.Lines(catalogue) {
		if line == "\n" || line[0] == '#' {
			continue
		}
		switch m := form.FindStringSubmatch(line); {
		case m == nil:
			t.Errorf("%q is not a name, a type and a sentence", line)
		case m[1] <= previous:
			t.Errorf("%s must come before %s, and only once", m[1], previous)
		case strings.HasSuffix(m[1], "_total") != (m[2] == "counter"):
			t.Errorf("%s is a %s, but the names of counters, and no others, end in _total", m[1], m[2])
		default:
			previous = m[1]
		}
	}
}

// Some metrics appear only after a rare event, so no test of a running server would find them all.
func TestTheCatalogueHasExactlyTheMetricsInTheSource(t *testing.T) {
	literal := regexp.MustCompile("[\"`](" + ownPrefix + `\w+)`)
	used := map[string]bool{}
	for _, dir := range []string{"cmd/ticketd", "internal", "loop", "server", "storage"} {
		err := filepath.WalkDir(filepath.Join("../../..", dir), func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			source, err := os.ReadFile(path)
			for _, m := range literal.FindAllStringSubmatch(string(source), -1) {
				names := []string{m[1]}
				if _, ok := find(m[1]); !ok { // then it must be a histogram of VictoriaMetrics
					names = []string{m[1] + "_bucket", m[1] + "_sum", m[1] + "_count"}
				}
				for _, name := range names {
					f, ok := find(name)
					if used[f.name] = true; !ok {
						t.Errorf("%s: %s needs a line in families.txt", path, m[1])
						break
					}
				}
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	for name := range byName() {
		if strings.HasPrefix(name, ownPrefix) && !used[name] {
			t.Errorf("no source file has the metric %s", name)
		}
	}
}
