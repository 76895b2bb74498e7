package main

import (
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// A file is a parsed source file.
type file struct {
	path      string // below the module's root
	text      string
	syntax    *ast.File
	positions *token.FileSet
}

func (f *file) offset(p token.Pos) int { return int(p - f.syntax.FileStart) }

func (f *file) between(from, to token.Pos) string { return f.text[f.offset(from):f.offset(to)] }

// mutantsOfPackage returns the mutants that compile, in the order of the source. It reads the
// package without build tags, which leaves out the expensive checks.
func mutantsOfPackage(root, dir string) ([]*mutant, error) {
	positions := token.NewFileSet()
	files, err := parsePackage(positions, root, dir)
	if err != nil {
		return nil, err
	}
	checked, err := checkTypes(positions, root, dir, files)
	if err != nil {
		return nil, err
	}
	var mutants []*mutant
	for _, f := range files {
		for _, declaration := range f.syntax.Decls {
			function, ok := declaration.(*ast.FuncDecl)
			if !ok || function.Body == nil {
				continue
			}
			for _, m := range mutantsOf(f, function) {
				literal, err := parser.ParseExprFrom(positions, "", m.literal(), parser.SkipObjectResolution)
				if err == nil && types.CheckExpr(positions, checked, function.Body.Lbrace, literal, nil) == nil {
					mutants = append(mutants, m)
				}
			}
		}
	}
	return mutants, nil
}

func parsePackage(positions *token.FileSet, root, dir string) (files []*file, err error) {
	names, err := output(root, "go", "list", "-f", `{{join .GoFiles " "}}`, "./"+dir)
	if err != nil {
		return nil, err
	}
	for name := range strings.FieldsSeq(names) {
		text, err := os.ReadFile(filepath.Join(root, dir, name))
		if err != nil {
			return nil, err
		}
		syntax, err := parser.ParseFile(positions, name, text, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, &file{path.Join(dir, name), string(text), syntax, positions})
	}
	return files, nil
}

func checkTypes(positions *token.FileSet, root, dir string, files []*file) (*types.Package, error) {
	listed, err := output(root, "go", "list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}", "./"+dir)
	if err != nil {
		return nil, err
	}
	compiled := map[string]string{}
	for line := range strings.Lines(listed) {
		name, archive, _ := strings.Cut(strings.TrimSpace(line), " ")
		compiled[name] = archive
	}
	open := func(name string) (io.ReadCloser, error) { return os.Open(compiled[name]) }
	var syntax []*ast.File
	for _, f := range files {
		syntax = append(syntax, f.syntax)
	}
	config := types.Config{Importer: importer.ForCompiler(positions, "gc", open)}
	checked, err := config.Check(dir, positions, syntax, nil)
	if err != nil {
		return nil, fmt.Errorf("check the types of %s: %w", dir, err)
	}
	return checked, nil
}
