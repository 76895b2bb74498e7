package mutation

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// importActive uses a name that no variable of the product shadows.
const importActive = `_active "ticketing/test/model/mutation/active"`

// source is a Go file and the changes planned for it.
type source struct {
	path    string
	text    string
	syntax  *ast.File
	imports []string
	splices []splice
}

// splice replaces text[from:to].
type splice struct {
	from, to int
	text     string
}

// rewrite returns the mutated text of each file that a bug changes, by its path in tree.
func rewrite(tree fs.FS, bugs []Bug) (map[string]string, error) {
	dirs := map[string][]*source{}
	var misfits []error
	for _, b := range bugs {
		for _, p := range b.patches {
			var err error
			if dirs[p.dir] == nil {
				if dirs[p.dir], err = parseDir(tree, p.dir); err != nil {
					return nil, err
				}
			}
			if err := p.plan(b.Name, dirs[p.dir]); err != nil {
				misfits = append(misfits, fmt.Errorf("%s: %s in %s %s: %w", p.origin, b.Name, p.dir, p.decl, err))
			}
		}
	}
	files := map[string]string{}
	for _, sources := range dirs {
		for _, s := range sources {
			if len(s.splices) > 0 {
				files[s.path] = s.render()
			}
		}
	}
	return files, errors.Join(misfits...)
}

func parseDir(tree fs.FS, dir string) (sources []*source, err error) {
	names, err := fs.Glob(tree, path.Join(dir, "*.go"))
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		text, err := fs.ReadFile(tree, name)
		if err != nil {
			return nil, err
		}
		syntax, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		sources = append(sources, &source{path: name, text: string(text), syntax: syntax})
	}
	return sources, err
}

// plan adds the patch to the one source that has its declaration.
func (p *patch) plan(bug string, sources []*source) error {
	sources = slices.DeleteFunc(slices.Clone(sources), func(s *source) bool { return s.find(p.decl) == nil })
	if len(sources) != 1 {
		return fmt.Errorf("declared %d times", len(sources))
	}
	s := sources[0]
	for _, name := range p.imports {
		s.imports = append(s.imports, strconv.Quote(name))
	}
	decl := s.find(p.decl)
	if bug == "" {
		text, err := p.apply(s.textOf(decl))
		s.splices = append(s.splices, splice{s.offset(decl.Pos()), s.offset(decl.End()), text})
		return err
	}
	f, ok := decl.(*ast.FuncDecl)
	if !ok {
		return errors.New("not a function")
	}
	body, err := p.apply(s.textOf(f.Body))
	s.divert(f, bug, body)
	return err
}

func (p *patch) apply(text string) (string, error) {
	for _, e := range p.edits {
		old := strings.Join(e.old, " ")
		pattern := strings.Join(strings.Fields(regexp.QuoteMeta(old)), `\s+`)
		found := regexp.MustCompile(pattern).FindAllStringIndex(text, -1)
		if len(found) != 1 {
			return "", fmt.Errorf("%q occurs %d times", old, len(found))
		}
		text = text[:found[0][0]] + strings.Join(e.new, "\n") + text[found[0][1]:]
	}
	return text, nil
}

func (s *source) find(name string) (found ast.Node) {
	ast.Inspect(s.syntax, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.TypeSpec:
			if n.Name.Name == name {
				found = n
			}
		case *ast.FuncDecl:
			if funcName(n) == name {
				found = n
			}
			return false
		}
		return true
	})
	return found
}

func funcName(f *ast.FuncDecl) string {
	if f.Recv == nil {
		return f.Name.Name
	}
	receiver, _, _ := strings.Cut(types.ExprString(f.Recv.List[0].Type), "[")
	return strings.TrimPrefix(receiver, "*") + "." + f.Name.Name
}

// divert makes f run another body while bug is enabled. Since each bug has its own
// copy of the body, several can change the same text. Line directives keep stack
// traces pointing at the real source.
func (s *source) divert(f *ast.FuncDecl, bug, body string) {
	call := "func() " + body + "(); return"
	if f.Type.Results != nil {
		call = "return func() " + s.textOf(f.Type.Results) + body + "()"
	}
	at := s.offset(f.Body.Lbrace) + 1
	line := 1 + strings.Count(s.text[:at], "\n")
	s.splices = append(s.splices, splice{at, at, fmt.Sprintf("if _active.Bug == %q { %s }; /*line :%d:1*/", bug, call, line)})
	s.imports = append(s.imports, importActive)
}

func (s *source) offset(p token.Pos) int { return int(p - s.syntax.FileStart) }

func (s *source) textOf(n ast.Node) string { return s.text[s.offset(n.Pos()):s.offset(n.End())] }

func (s *source) render() string {
	var b strings.Builder
	done := s.offset(s.syntax.Name.End())
	b.WriteString(s.text[:done])
	slices.Sort(s.imports)
	for _, spec := range slices.Compact(s.imports) {
		b.WriteString("; import " + spec)
	}
	slices.SortStableFunc(s.splices, func(a, b splice) int { return a.from - b.from })
	for _, c := range s.splices {
		b.WriteString(s.text[done:c.from] + c.text)
		done = c.to
	}
	return b.String() + s.text[done:]
}
