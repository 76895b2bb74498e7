package lint

import (
	"go/ast"
	"strings"
	"testing"
)

// checkSkips forbids a direct skip, because nobody notices a test that never
// runs. A fuzz target may skip an input that it has no use for.
func checkSkips(t *tree) []string {
	var findings []string
	for _, s := range t.code {
		if !s.isTest() || strings.HasSuffix(s.path, "_fuzz_test.go") {
			continue
		}
		for n := range ast.Preorder(s.ast) {
			call, ok := n.(*ast.CallExpr)
			if !ok {
				continue
			}
			switch name := nameOf(call.Fun); name {
			case "t.Skip", "t.Skipf", "t.SkipNow", "b.Skip", "f.Skip":
				findings = append(findings, at(s.path, t.line(call.Pos()), "a test may not call %s", name))
			}
		}
	}
	return findings
}

// nameOf is x.y for a selector of two names, else "".
func nameOf(e ast.Expr) string {
	if sel, ok := e.(*ast.SelectorExpr); ok {
		if base, ok := sel.X.(*ast.Ident); ok {
			return base.Name + "." + sel.Sel.Name
		}
	}
	return ""
}

func TestSkipRule(t *testing.T) {
	wantFinding(t, checkSkips, "p/x_test.go", "package p\nfunc f(t *testing.T) { t.Skip() }", "t.Skip")
	wantNoFinding(t, checkSkips, "p/x_fuzz_test.go", "package p\nfunc f(t *testing.T) { t.Skip() }")
	wantNoFinding(t, checkSkips, "p/x.go", "package p\nfunc f(t *testing.T) { t.Skip() }")
}
