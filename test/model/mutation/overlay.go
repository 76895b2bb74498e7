package mutation

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Overlay writes mutated copies of the current module's files into dir, and returns
// the flag with which the go command builds from them.
func Overlay(dir string) (flag string, err error) {
	bugs, err := Load(bugFiles)
	if err != nil {
		return "", err
	}
	return OverlayOf(dir, bugs)
}

// OverlayOf is Overlay for bugs that are kept in another package; see Load.
func OverlayOf(dir string, bugs []Bug) (flag string, err error) {
	goMod, err := exec.Command("go", "env", "GOMOD").Output()
	if err != nil {
		return "", fmt.Errorf("find the module: %w", err)
	}
	root := filepath.Dir(string(goMod))
	files, err := rewrite(os.DirFS(root), bugs)
	if err != nil {
		return "", err
	}
	files["test/model/mutation/active/init.go"] = initFile(bugs)

	replace := map[string]string{}
	for name, text := range files {
		mutated := filepath.Join(dir, strings.ReplaceAll(name, "/", "-"))
		if err := os.WriteFile(mutated, []byte(text), 0o600); err != nil {
			return "", err
		}
		replace[filepath.Join(root, name)] = mutated
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	file := filepath.Join(dir, "overlay.json")
	return "-overlay=" + file, os.WriteFile(file, overlay, 0o600)
}

func initFile(bugs []Bug) string {
	var names []string
	for _, b := range bugs {
		names = append(names, b.Name)
	}
	return fmt.Sprintf("package active\n\nfunc init() { Init(%#v...) }\n", names)
}
