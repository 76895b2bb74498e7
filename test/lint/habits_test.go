package lint

import (
	"go/ast"
	"strings"
	"testing"
)

// checkTestHabits: a sleep makes a test slow or flaky, a skip makes it silent.
// A sleep is good as the pause of a loop that asks again, written so that it
// can be nothing else: for ...; ...; time.Sleep(pause). Under the fake clock of
// testing/synctest (in files named for it) it is exact and takes no time. A
// fuzz target may skip an input that it has no use for.
func checkTestHabits(t *tree) []string {
	var findings []string
	for _, s := range t.code {
		if !s.isTest() {
			continue
		}
		mayBe := ""
		switch {
		case strings.HasSuffix(s.path, "_synctest_test.go"):
			mayBe = "time.Sleep"
		case strings.HasSuffix(s.path, "_fuzz_test.go"):
			mayBe = "t.Skip"
		}
		for _, call := range badHabits(s.ast) {
			if name := nameOf(call.Fun); name != mayBe {
				findings = append(findings, at(s.path, t.line(call.Pos()), "a test may not %s", name))
			}
		}
	}
	return findings
}

func badHabits(file *ast.File) []*ast.CallExpr {
	var calls []*ast.CallExpr
	pauses := map[ast.Node]bool{}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.ForStmt:
			if pause, ok := n.Post.(*ast.ExprStmt); ok {
				pauses[pause.X] = true
			}
		case *ast.CallExpr:
			switch nameOf(n.Fun) {
			case "time.Sleep", "t.Skip", "t.Skipf", "t.SkipNow", "b.Skip", "f.Skip":
				if !pauses[n] {
					calls = append(calls, n)
				}
			}
		}
		return true
	})
	return calls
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

func TestTestHabitRule(t *testing.T) {
	wantFinding(t, checkTestHabits, "p/x_test.go", "package p\nfunc f() { time.Sleep(1) }", "time.Sleep")
	wantFinding(t, checkTestHabits, "p/x_test.go", "package p\nfunc f() { for g() { time.Sleep(1) } }", "time.Sleep")
	wantNoFinding(t, checkTestHabits, "p/x_test.go", "package p\nfunc f() { for ; g(); time.Sleep(1) { } }")
	wantFinding(t, checkTestHabits, "p/x_test.go", "package p\nfunc f(t *testing.T) { t.Skip() }", "t.Skip")
	wantNoFinding(t, checkTestHabits, "p/x_synctest_test.go", "package p\nfunc f() { time.Sleep(1) }")
	wantNoFinding(t, checkTestHabits, "p/x_fuzz_test.go", "package p\nfunc f(t *testing.T) { t.Skip() }")
	wantNoFinding(t, checkTestHabits, "p/x.go", "package p\nfunc f() { time.Sleep(1) }")
}
