package lint

import (
	"go/ast"
	"slices"
	"testing"
)

var plainListeners = []string{"net.Listen", "net.ListenTCP", "net.ListenConfig", "tls.Listen"}

// checkListeners forbids a plain listener where ports for clients are opened or tried. Closing one can leave a client
// waiting for a greeting, but so seldom that a test of each caller would miss it.
func checkListeners(t *tree) []string {
	var findings []string
	for _, s := range t.code {
		if s.isTest() || !withinAny(s.dir(), []string{"cmd/ticketd", "loop"}) || s.dir() == "loop/internal/socket" {
			continue
		}
		ast.Inspect(s.ast, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.FuncDecl:
				return n.Name.Name != "canBind" // it lets the system choose the port, so no client dials it
			case *ast.SelectorExpr:
				if name := nameOf(n); slices.Contains(plainListeners, name) {
					findings = append(findings, at(s.path, t.line(n.Pos()), "%s makes a plain listener", name))
				}
			}
			return true
		})
	}
	return findings
}

func TestListenerRule(t *testing.T) {
	const plain = "package p\nfunc f() { net.Listen(network, address) }"
	wantFinding(t, checkListeners, "cmd/ticketd/x.go", plain, "net.Listen")
	wantFinding(t, checkListeners, "loop/transport/x.go", "package p\nvar c net.ListenConfig", "net.ListenConfig")
	wantNoFinding(t, checkListeners, "loop/internal/socket/x.go", plain)
	wantNoFinding(t, checkListeners, "cmd/ticketd/x_test.go", plain)
}
