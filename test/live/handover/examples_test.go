//go:build handover

package handover

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ticketing/test/kit/cluster"
	"ticketing/test/kit/markdown"
	"ticketing/test/kit/require"
)

var root = require.Value(filepath.Abs("../../.."))

// Each builder makes its language's example ready in dir, and returns the command that runs it.
var builders = map[string]func(t *testing.T, dir string) []string{
	"Go":         buildGo,
	"Python":     buildPython,
	"TypeScript": buildTypeScript,
	"Java":       buildJava,
}

func buildGo(t *testing.T, dir string) []string {
	source := write(t, dir, "main.go", example(t, "GO.md", "go", "service"))
	program := filepath.Join(dir, "scheduler")
	run(t, "go", "build", "-C", root, "-o", program, source)
	return []string{program}
}

func buildPython(t *testing.T, dir string) []string {
	// The page's leader ends by itself, so that a reader can try it.
	const briefly = "for _ in range(2):"
	code := example(t, "LOCKING.md", "python", "run")
	if !strings.Contains(code, briefly) {
		t.Fatalf("the example has no %q", briefly)
	}
	return savePython(t, dir, strings.Replace(code, briefly, "while True:", 1))
}

func savePython(t *testing.T, dir, code string) []string {
	require.NoError(t, os.Symlink(filepath.Join(root, "client/python/src/ticketlock"), filepath.Join(dir, "ticketlock")))
	return []string{"python3", "-B", "-u", write(t, dir, "scheduler.py", code)}
}

func buildTypeScript(t *testing.T, dir string) []string {
	run(t, filepath.Join(root, "client/typescript/build"))
	require.NoError(t, os.Mkdir(filepath.Join(dir, "node_modules"), 0o700))
	require.NoError(t, os.Symlink(filepath.Join(root, "client/typescript"), filepath.Join(dir, "node_modules/ticketlock")))
	return []string{"node", write(t, dir, "scheduler.mjs", example(t, "TYPESCRIPT.md", "js", "service"))}
}

func buildJava(t *testing.T, dir string) []string {
	source := write(t, dir, "Scheduler.java", example(t, "JAVA.md", "java", "service"))
	classes := filepath.Join(dir, "classes")
	run(t, filepath.Join(root, "client/java/compile"), classes, "", source)
	return []string{"java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", classes, "Scheduler"}
}

// example returns the code in the page's section on elections.
func example(t *testing.T, page, language, mark string) string {
	text, err := os.ReadFile(filepath.Join(root, "docs", page))
	require.NoError(t, err)
	_, section, _ := strings.Cut(string(text), "\n## Elect a leader\n")
	section, _, _ = strings.Cut(section, "\n## ")
	blocks := markdown.Texts(section, language, mark)
	if len(blocks) != 1 {
		t.Fatalf("%s has %d examples of an election, want one", page, len(blocks))
	}
	return blocks[0]
}

func write(t *testing.T, dir, name, text string) (path string) {
	path = filepath.Join(dir, name)
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func run(t *testing.T, program string, args ...string) {
	t.Helper()
	_, err := cluster.Run(program, args...)
	require.NoError(t, err)
}
