// Package mutation tests the tests. The files in bugs/ describe plausible mistakes as
// edits to the product's functions. [Overlay] compiles all of them into one mutant
// build, in which package active enables one at run time. docs/internals/SIMULATOR.md describes
// the format. The package is not part of the Go API.
package mutation

import (
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

//go:embed bugs/*.txt
var bugFiles embed.FS

// Bug is a deliberate mistake, with the check that must catch it.
type Bug struct {
	Name  string // empty for edits that are always in effect
	About string
	Check string // one of the simulator, or the name of a test
	Seed  uint64 // with which Check caught it
	// GoBack says that the simulator needs its flag --go-back for that.
	GoBack bool

	file    string
	patches []patch
}

// patch is what one bug changes in one declaration.
type patch struct {
	origin  string // file and line, for messages
	dir     string
	decl    string // Func, Type.Method or Type
	imports []string
	edits   []edit
}

type edit struct{ old, new []string }

// Bugs returns the bugs that a mutant build can enable.
func Bugs() []Bug {
	bugs, err := Load(bugFiles)
	if err != nil {
		panic(fmt.Sprintf("BUG: %v", err))
	}
	return slices.DeleteFunc(bugs, func(b Bug) bool { return b.Name == "" })
}

// Record replaces the seed of b in its file. dir is the source directory of this package.
func (b *Bug) Record(dir string, seed uint64) error {
	name := filepath.Join(dir, b.file)
	text, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	caught := regexp.MustCompile(`(?ms)(^bug ` + regexp.QuoteMeta(b.Name) + `$.*?^caught )\d+`)
	return os.WriteFile(name, caught.ReplaceAll(text, fmt.Appendf(nil, "${1}%d", seed)), 0o644)
}

// Load reads the files bugs/*.txt.
func Load(files fs.FS) ([]Bug, error) {
	names, err := fs.Glob(files, "bugs/*.txt")
	if err != nil {
		return nil, err
	}
	var bugs []Bug
	for _, name := range names {
		text, err := fs.ReadFile(files, name)
		if err != nil {
			return nil, err
		}
		more, err := parse(name, string(text))
		if err != nil {
			return nil, err
		}
		bugs = append(bugs, more...)
	}
	return bugs, validate(bugs)
}

func validate(bugs []Bug) error {
	seen := map[string]bool{}
	for _, b := range bugs {
		switch {
		case len(b.patches) == 0 || slices.ContainsFunc(b.patches, func(p patch) bool { return len(p.edits) == 0 }):
			return fmt.Errorf("bug %q lacks an edit", b.Name)
		case b.Name == "":
		case seen[b.Name]:
			return fmt.Errorf("bug %q is defined twice", b.Name)
		case b.About == "" || b.Check == "":
			return fmt.Errorf(`bug %q needs the lines "about" and "caught"`, b.Name)
		}
		seen[b.Name] = true
	}
	return nil
}

func parse(file, text string) (bugs []Bug, err error) {
	for i, line := range strings.Split(text, "\n") {
		origin := fmt.Sprintf("%s:%d", file, i+1)
		switch word, rest, _ := strings.Cut(strings.TrimSpace(line), " "); {
		case word == "" || word == "#":
		case word == "bug" && rest != "", word == "always" && rest == "":
			bugs = append(bugs, Bug{Name: rest, file: file})
		case len(bugs) == 0:
			err = errors.New(`expected "bug NAME"`)
		default:
			err = bugs[len(bugs)-1].parseLine(origin, word, rest)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", origin, err)
		}
	}
	return bugs, nil
}

func (b *Bug) parseLine(origin, word, rest string) (err error) {
	switch {
	case word == "about":
		b.About = rest
	case word == "caught":
		_, err = fmt.Sscan(rest, &b.Seed, &b.Check)
		b.GoBack = strings.HasSuffix(rest, " --go-back")
	case word == "in":
		p := patch{origin: origin}
		_, err = fmt.Sscan(rest, &p.dir, &p.decl)
		if slices.ContainsFunc(b.patches, func(q patch) bool { return q.dir == p.dir && q.decl == p.decl }) {
			return fmt.Errorf("%s is named twice", p.decl)
		}
		b.patches = append(b.patches, p)
	case len(b.patches) == 0:
		err = fmt.Errorf("unexpected %q", word)
	default:
		err = b.patches[len(b.patches)-1].parseLine(word, rest)
	}
	return err
}

func (p *patch) parseLine(word, rest string) error {
	last := len(p.edits) - 1
	switch {
	case word == "import":
		p.imports = append(p.imports, rest)
	case word == "-" && (last < 0 || p.edits[last].new != nil):
		p.edits = append(p.edits, edit{old: []string{rest}})
	case word == "-":
		p.edits[last].old = append(p.edits[last].old, rest)
	case word == "+" && last >= 0:
		p.edits[last].new = append(p.edits[last].new, rest)
	default:
		return fmt.Errorf("unexpected %q", word)
	}
	return nil
}
