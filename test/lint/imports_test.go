package lint

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const (
	module      = "ticketing"
	importTable = "test/lint/imports_test.go"
)

const (
	gnet      = "github.com/panjf2000/gnet/v2"
	pebble    = "github.com/cockroachdb/pebble/v2"
	metrics   = "github.com/VictoriaMetrics/metrics"
	kong      = "github.com/alecthomas/kong"
	porcupine = "github.com/anishathalye/porcupine"
	sys       = "golang.org/x/sys"
	hdr       = "github.com/HdrHistogram/hdrhistogram-go"
	etcd      = "go.etcd.io/etcd/server/v3"
)

// mayImport says which package of the project, and which
// module of others, each package may import beside the standard library. A
// package that is not in it may not exist. `pure` packages are narrowed
// further by checkPureImports.
var mayImport = map[string][]string{
	"proto":                         {},
	"proto/wire3":                   {"proto"},
	"proto/prototest":               {"test/need"},
	"lock":                          {"lock/internal/container"},
	"lock/internal/container":       {"github.com/RaduBerinde/btreemap"},
	"lock/lockmodel":                {},
	"consensus":                     {},
	"node":                          {"node/exchange", "lock", "consensus"},
	"node/edge":                     {"node/exchange", "proto", "proto/wire3", "lock", "consensus"},
	"node/exchange":                 {"lock", "consensus"},
	"storage":                       {"consensus", pebble, "golang.org/x/crypto"},
	"storage/storagetest":           {"consensus"},
	"proto/peer":                    {"consensus"},
	"loop":                          {"loop/internal/latency", "loop/transport", "loop/internal/socket", "node", "node/edge", "node/exchange", "proto", "proto/wire3", "consensus", gnet, metrics, sys},
	"loop/internal/latency":         {metrics},
	"loop/transport":                {"loop/internal/latency", "loop/internal/socket", "node", "consensus", "proto/peer", metrics},
	"loop/internal/socket":          {sys, "golang.org/x/crypto"},
	"admin":                         {"internal/safejson", "internal/timetext", "internal/credentials"},
	"internal/credentials":          {"github.com/pelletier/go-toml/v2"},
	"internal/credentials/certtest": {},
	"internal/safejson":             {},
	"internal/sleep":                {},
	"internal/timetext":             {},
	"internal/dial":                 {},
	"client":                        {"internal/sleep", "internal/dial", "internal/caller", "proto", "proto/wire3"},
	"internal/caller":               {"proto"},
	"client/gateway":                {"internal/safejson", "internal/sleep", "internal/timetext", "admin", "client", "internal/caller", "internal/credentials", "proto", metrics, "golang.org/x/time"},
	"test/history":                  {porcupine},
	"test/rawclient":                {"client", "test/history", "proto", "proto/wire3"},
	"test/history/historytest":      {"test/history", "lock/lockmodel"},
	"test/mutation":                 {},
	"test/mutation/active":          {},
	"test/mutation/mutate":          {"test/mutation"},
	"test/mutation/skew":            {"consensus"},
	"test/need":                     {},
	"test/cluster":                  {"admin", sys},
	"test/interop/certificates":     {"internal/credentials/certtest"},
	"test/fencing":                  {"client"},
	"test/demo":                     {"test/cluster", "test/fencing"},
	"test/sim":                      {"jepsen/record", "test/history", "test/rawclient", "node", "node/edge", "node/exchange", "lock", "lock/lockmodel", "consensus", "proto", "proto/wire3", "storage", pebble},
	"test/browser":                  {"test/need", "github.com/chromedp/chromedp", "github.com/chromedp/cdproto"},
	"jepsen/record":                 {"test/history"},
	"jepsen/checker":                {"test/history", "jepsen/record"},
	"jepsen/workload":               {"jepsen/record", "test/cluster", "test/history", "test/rawclient", "client", "proto", "proto/wire3"},
	"jepsen/testbed":                {"jepsen/record", "internal/credentials/certtest", "test/cluster", "test/mutation/active", "proto/peer", sys},
	"jepsen":                        {"admin", "test/cluster", "jepsen/record", "jepsen/checker", "jepsen/workload"},
	"jepsen/report":                 {"test/history", "jepsen/record"},
	"jepsen/external":               {"admin", "client", "jepsen", "jepsen/record", "proto", "proto/wire3", "test/cluster", "test/history", sys},
	"jepsen/runs":                   {"jepsen", "jepsen/record", "jepsen/checker", "jepsen/workload"},
	"benchmarks":                    {"client", "test/cluster", "proto", "proto/wire3", hdr, sys, "golang.org/x/net", "google.golang.org/protobuf"},
	"benchmarks/charts":             {"gonum.org/v1/plot"}, // a module of its own
	"benchmarks/compare":            {"benchmarks", "client", "internal/credentials/certtest", "test/cluster", sys},
	"benchmarks/etcdserver":         {etcd}, // a module of its own
	"benchmarks/echoserver":         {gnet},
	"benchmarks/faultbench":         {"test/cluster", "client"},
	"cmd/internal/rawargs":          {kong},
	"cmd/ticketd":                   {"internal/sleep", "node/edge", "*"},
	"cmd/internal/build":            {},
	"cmd/internal/help":             {kong},
	"cmd/ticket":                    {"internal/safejson", "internal/sleep", "internal/timetext", "admin", "cmd/internal/build", "internal/dial", "cmd/internal/help", "client", "proto", "cmd/internal/rawargs", "cmd/ticket/internal/guard", "internal/credentials", kong, sys},
	"cmd/ticket/internal/guard":     {sys},
	"cmd/ticketbench":               {"cmd/internal/build", "benchmarks", "internal/credentials", "cmd/internal/rawargs", kong},
	"cmd/ticketsim":                 {"cmd/internal/build", "test/sim", "jepsen/report", "test/mutation", "test/mutation/active", "cmd/internal/rawargs", kong},
	"cmd/ticketjepsen":              {"internal/credentials", "jepsen", "jepsen/external", "jepsen/runs", "jepsen/testbed", "jepsen/record", "jepsen/report", "jepsen/workload", "cmd/internal/rawargs", kong},
	"test/compat":                   {},
	"test/failover":                 {},
	"test/membership":               {},
	"test/lint":                     {},
	"test/release":                  {},
	"test/module":                   {"golang.org/x/mod"},
}

// testsMayImport is what test files may use beside that.
var testsMayImport = []string{"pgregory.net/rapid", "go.uber.org/goleak"}

func checkImports(t *tree) []string {
	var findings []string
	for _, s := range t.code {
		allowed, known := mayImport[s.dir()]
		if !known {
			findings = append(findings, at(s.path, 1, "package %s has no row in the import table", s.dir()))
			continue
		}
		for _, spec := range s.ast.Imports {
			name, _ := strconv.Unquote(spec.Path.Value)
			if !importAllowed(s, name, allowed) {
				findings = append(findings, at(s.path, t.line(spec.Pos()), "%s may not import %s", s.dir(), name))
			}
		}
	}
	return findings
}

func importAllowed(s *source, name string, allowed []string) bool {
	if slices.Contains(allowed, "*") {
		return true
	}
	if own, ok := strings.CutPrefix(name, module+"/"); ok {
		// Tests may import any package but a program; what ships may not.
		return slices.Contains(allowed, own) || s.isTest() && !strings.HasPrefix(own, "cmd/")
	}
	if first, _, _ := strings.Cut(name, "/"); !strings.Contains(first, ".") {
		return true // standard library
	}
	if s.isTest() && slices.ContainsFunc(testsMayImport, func(m string) bool { return within(name, m) }) {
		return true
	}
	return slices.ContainsFunc(allowed, func(m string) bool { return within(name, m) })
}

// within reports whether the package name is the module or a package of it.
func within(name, module string) bool {
	return name == module || strings.HasPrefix(name, module+"/")
}

// checkImportTable finds rows and entries that permit nothing, such as misspelt ones.
func checkImportTable(t *tree, table map[string][]string) []string {
	var findings []string
	for _, dir := range slices.Sorted(maps.Keys(table)) {
		files := slices.DeleteFunc(slices.Clone(t.code), func(s *source) bool { return s.dir() != dir })
		if len(files) == 0 {
			findings = append(findings, at(importTable, 1, "there is no package %s", dir))
			continue
		}
		for _, entry := range table[dir] {
			if !slices.ContainsFunc(files, func(s *source) bool { return needsEntry(s, entry) }) {
				findings = append(findings, at(importTable, 1, "%s does not need %s", dir, entry))
			}
		}
	}
	return findings
}

func needsEntry(s *source, entry string) bool {
	for _, spec := range s.ast.Imports {
		name, _ := strconv.Unquote(spec.Path.Value)
		if importAllowed(s, name, []string{entry}) && !importAllowed(s, name, nil) {
			return true
		}
	}
	return false
}

func TestImportTableRule(t *testing.T) {
	const file = "package node\nimport (\"ticketing/lock\"; \"golang.org/x/sys/unix\")"
	row := func(dir string, entries ...string) func(*tree) []string {
		return func(t *tree) []string { return checkImportTable(t, map[string][]string{dir: entries}) }
	}
	wantNoFinding(t, row("node", "lock", sys), "node/x.go", file)
	wantFinding(t, row("nod"), "node/x.go", file, "no package nod")
	for _, entry := range []string{"lokc", "proto", "lock/model", "golang.org/x/sy"} {
		wantFinding(t, row("node", entry), "node/x.go", file, "does not need "+entry)
	}
}

func TestImportRuleCatches(t *testing.T) {
	wantFinding(t, checkImports, "lock/x.go", "package lock\nimport \"ticketing/storage\"", "lock may not import ticketing/storage")
	wantFinding(t, checkImports, "node/x.go", "package node\nimport \"ticketing/loop\"", "node may not import ticketing/loop")
	wantFinding(t, checkImports, "client/x.go", "package client\nimport \"github.com/panjf2000/gnet/v2\"", "client may not import")
	wantFinding(t, checkImports, "lock/x.go", "package lock\nimport \"go.uber.org/goleak\"", "may not import")
	wantFinding(t, checkImports, "lock/x_test.go", "package lock\nimport \"ticketing/cmd/ticketd\"", "may not import")
	wantFinding(t, checkImports, "helpers/x.go", "package helpers", "has no row")
	wantNoFinding(t, checkImports, "node/x.go", "package node\nimport (\"fmt\"; \"ticketing/lock\")")
	wantNoFinding(t, checkImports, "storage/x.go", "package storage\nimport \"github.com/cockroachdb/pebble/v2/vfs\"")
	wantNoFinding(t, checkImports, "lock/x_test.go", "package lock\nimport (\"ticketing/lock/lockmodel\"; \"pgregory.net/rapid\")")
}
