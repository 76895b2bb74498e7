package lint

import (
	"go/ast"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
)

// checkPackageDocs requires one doc comment in each package, in the form that
// go doc expects.
func checkPackageDocs(t *tree) []string {
	var findings []string
	packages := t.packages()
	for _, dir := range slices.Sorted(maps.Keys(packages)) {
		files := packages[dir]
		n := 0
		for _, s := range files {
			if opensPackage(s) {
				n++
			}
		}
		if n != 1 {
			findings = append(findings, at(files[0].path, 1, "%d doc comments in package %s, want one that begins with its name", n, dir))
		}
	}
	return findings
}

// opensPackage reports whether the file has the package's doc comment: it
// begins with "Package name", and for a program with its name.
func opensPackage(s *source) bool {
	text := s.ast.Doc.Text()
	if !s.isMain() {
		return strings.HasPrefix(text, "Package "+s.ast.Name.Name+" ")
	}
	program := path.Base(s.dir())
	return strings.HasPrefix(text, "Command "+program+" ") ||
		strings.HasPrefix(text, strings.ToUpper(program[:1])+program[1:]+" ")
}

// receiverName is the receiver's type without star and type parameters, or "".
func receiverName(f *ast.FuncDecl) string {
	if f.Recv == nil {
		return ""
	}
	of := f.Recv.List[0].Type
	for {
		switch e := of.(type) {
		case *ast.StarExpr:
			of = e.X
		case *ast.IndexExpr:
			of = e.X
		case *ast.IndexListExpr:
			of = e.X
		case *ast.Ident:
			return e.Name
		default:
			return ""
		}
	}
}

func TestPackageDocRule(t *testing.T) {
	wantFinding(t, checkPackageDocs, "p/x.go", "package p", "want one")
	wantFinding(t, checkPackageDocs, "p/x.go", "// Something.\npackage p", "want one")
	wantFinding(t, checkPackageDocs, "cmd/tool/x.go", "package main", "want one")
	wantNoFinding(t, checkPackageDocs, "p/x.go", "// Package p is.\npackage p")
	wantNoFinding(t, checkPackageDocs, "cmd/tool/x.go", "// Command tool does.\npackage main")
	wantNoFinding(t, checkPackageDocs, "cmd/tool/x.go", "// Tool does.\npackage main")
	two := fakeTree(map[string]string{"p/x.go": "// Package p is.\npackage p", "p/y.go": "// Package p is.\npackage p"})
	if len(checkPackageDocs(two)) != 1 {
		t.Error("two package comments pass")
	}
}
