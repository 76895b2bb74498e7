// Command recipes saves the files of docs/examples/recipes and their drivers in a directory, where the linters can read them.
//
// The tests of this package run those files: as they are written, where they must pass, and with the lock or another rule
// edited out, where they must fail. The script "run" installs what they need.
package main

import (
	"io/fs"
	"log"
	"os"

	// Only the recipes and the drivers use these, and go mod tidy reads neither.
	_ "github.com/go-co-op/gocron/v2"
	_ "github.com/google/uuid"
	_ "github.com/jonboulle/clockwork"

	"ticketing/test/kit/pagefiles"
)

func readRecipes() (pagefiles.Files, error) {
	folder, files := os.DirFS("../../../docs/examples/recipes"), pagefiles.Files{}
	return files, fs.WalkDir(folder, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.Name() == "__pycache__":
			return fs.SkipDir
		case entry.IsDir():
			return nil
		}
		text, err := fs.ReadFile(folder, name)
		files[name] = string(text)
		return err
	})
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: go run -C test/ecosystem/recipes . EMPTY-DIRECTORY")
	}
	files, err := readRecipes()
	if err == nil {
		err = pagefiles.Save(os.Args[1], files)
	}
	if err != nil {
		log.Fatal(err)
	}
}
