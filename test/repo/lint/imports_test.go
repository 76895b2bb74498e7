package lint

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "ticketing"

// A prohibition keeps some packages from depending on others. Each name stands
// for a package and all packages below it. Test files are exempt.
type prohibition struct {
	from, to []string
	why      string
	// directOnly allows the dependency through a package in between.
	directOnly bool
}

// replica is the code that holds and replicates the locks.
var replica = []string{"loop", "node", "lock", "consensus", "storage"}

var prohibitions = []prohibition{
	{from: []string{"client", "cmd/ticket"}, to: append([]string{"server", "net/http/pprof"}, replica...),
		why: "a client would link the server"},
	{from: []string{"client"}, to: []string{"github.com"},
		why: "every application that takes a lock would link this library"},
	{from: []string{"cmd/ticketd"}, to: []string{"node", "server/internal"}, directOnly: true,
		why: "ticketd is only the command line of package server"},
	{from: replica, to: []string{"server", "client", "cmd"},
		why: "the replica must not know what is built on it"},
	{from: []string{"cmd/ticketd", "cmd/ticket", "client", "server"}, to: []string{"test", "jepsen", "benchmarks"},
		why: "users would get test code"},
	{from: []string{"lock/lockmodel", "test/model/history"}, to: []string{"lock/internal", "node"},
		why: "a check must not share the code that it checks"},
}

// checkImports follows imports through the project's own packages, so that a
// package in between cannot hide a prohibited dependency.
func checkImports(t *tree) []string {
	graph := t.importGraph()
	var findings []string
	for _, dir := range slices.Sorted(maps.Keys(graph)) {
		for _, p := range prohibitions {
			if !withinAny(dir, p.from) {
				continue
			}
			if chain := p.chain(graph, dir, map[string]bool{}); chain != nil {
				findings = append(findings, at(dir, 1, "%s: %s", strings.Join(chain, " imports "), p.why))
			}
		}
	}
	return findings
}

// importGraph maps each package to what its non-test files import. The
// project's own packages are named by their folders.
func (t *tree) importGraph() map[string][]string {
	graph := map[string][]string{}
	for dir, files := range t.packages() {
		for _, s := range files {
			for _, spec := range s.ast.Imports {
				name, _ := strconv.Unquote(spec.Path.Value)
				graph[dir] = append(graph[dir], strings.TrimPrefix(name, module+"/"))
			}
		}
	}
	return graph
}

// chain returns a chain of imports from dir to a prohibited package, or nil.
func (p prohibition) chain(graph map[string][]string, dir string, seen map[string]bool) []string {
	for _, name := range graph[dir] {
		if seen[name] {
			continue
		}
		seen[name] = true
		if withinAny(name, p.to) {
			return []string{dir, name}
		}
		if p.directOnly {
			continue
		}
		if rest := p.chain(graph, name, seen); rest != nil {
			return append([]string{dir}, rest...)
		}
	}
	return nil
}

// withinAny reports whether the package name is one of roots, or lies below one.
func withinAny(name string, roots []string) bool {
	return slices.ContainsFunc(roots, func(root string) bool { return name == root || strings.HasPrefix(name, root+"/") })
}

func TestImportRule(t *testing.T) {
	wantFinding(t, checkImports, "client/x.go", "package client\nimport \"ticketing/loop/transport\"", "client imports loop/transport")
	wantFinding(t, checkImports, "client/x.go", "package client\nimport \"github.com/a/b\"", "client imports github.com/a/b")
	wantFinding(t, checkImports, "loop/x.go", "package loop\nimport \"ticketing/client\"", "loop imports client")
	wantFinding(t, checkImports, "client/p/x.go", "package p\nimport \"ticketing/server\"", "client/p imports server")
	wantFinding(t, checkImports, "cmd/ticket/x.go", "package main\nimport _ \"net/http/pprof\"", "cmd/ticket imports net/http/pprof")
	wantFinding(t, checkImports, "cmd/ticketd/x.go", "package main\nimport \"ticketing/node/edge\"", "cmd/ticketd imports node/edge")
	wantFinding(t, checkImports, "cmd/ticketd/x.go", "package main\nimport \"ticketing/server/internal/admin\"", "server/internal/admin")
	wantNoFinding(t, checkImports, "client/x_test.go", "package client\nimport \"ticketing/loop\"")
	wantNoFinding(t, checkImports, "cmd/ticketsim/x.go", "package main\nimport \"ticketing/node\"")
	indirect := fakeTree(map[string]string{
		"client/x.go":      "package client\nimport \"ticketing/internal/p\"",
		"internal/p/x.go":  "package p\nimport \"ticketing/storage\"",
		"cmd/ticketd/x.go": "package main\nimport \"ticketing/server\"",
		"server/x.go":      "package server\nimport \"ticketing/node\"",
	})
	if got := checkImports(indirect); len(got) != 1 || !strings.Contains(got[0], "client imports internal/p imports storage") {
		t.Errorf("want one finding with the chain of imports, got %q", got)
	}
}
