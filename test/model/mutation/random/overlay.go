package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const importChosen = `; import _chosen "ticketing/test/model/mutation/random/chosen"`

// number gives the mutants of a sample, and their functions, the numbers that package chosen knows them by.
func number(sample []*mutant) {
	functions := map[*ast.FuncDecl]int{}
	for i, m := range sample {
		m.number = i + 1
		functions[m.function] = cmp.Or(functions[m.function], m.number)
		m.functionNumber = functions[m.function]
	}
}

// writeOverlay writes the files that have mutants into dir, and returns the flag with which the
// go command builds the module at root from them.
func writeOverlay(dir, root string, sample []*mutant) (flag string, err error) {
	byFile := map[*file][]*mutant{}
	for _, m := range sample {
		byFile[m.file] = append(byFile[m.file], m)
	}
	replace := map[string]string{}
	for f, mutants := range byFile {
		name := filepath.Join(dir, strings.ReplaceAll(f.path, "/", "-"))
		if err := os.WriteFile(name, []byte(withMutants(f, mutants)), 0o600); err != nil {
			return "", err
		}
		replace[filepath.Join(root, f.path)] = name
	}
	text, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	name := filepath.Join(dir, "overlay.json")
	return "-overlay=" + name, os.WriteFile(name, text, 0o600)
}

// withMutants returns the text of f, in which each function first checks whether to run a mutated
// copy of its body, and the original notes which mutants it passes.
func withMutants(f *file, mutants []*mutant) string {
	type insertion struct {
		at   token.Pos
		text string
	}
	insertions := []insertion{{f.syntax.Name.End(), importChosen}}
	for _, m := range mutants {
		call := m.literal() + "(); return"
		if m.function.Type.Results != nil {
			call = "return " + m.literal() + "()"
		}
		insertions = append(insertions, insertion{m.function.Body.Lbrace + 1,
			fmt.Sprintf("if _chosen.In[%d] == %d { %s };", m.functionNumber, m.number, call)})
	}
	for _, m := range mutants {
		insertions = append(insertions, insertion{m.statement.Pos(), fmt.Sprintf("_chosen.Reached[%d] = 1;", m.number)})
	}
	slices.SortStableFunc(insertions, func(a, b insertion) int { return cmp.Compare(a.at, b.at) })
	var text strings.Builder
	done := f.syntax.FileStart
	for _, in := range insertions {
		text.WriteString(f.between(done, in.at) + in.text)
		done = in.at
	}
	return text.String() + f.between(done, f.syntax.FileEnd)
}
