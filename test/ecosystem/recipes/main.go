// Command recipes saves the files of docs/RECIPES.md and their drivers in a directory, where the linters can read them.
//
// The tests of this package run those files: as they are written, where they must pass, and with the lock or another rule
// edited out, where they must fail. The script "run" installs what they need.
package main

import (
	"log"
	"os"

	// Only the page and the drivers use these, and go mod tidy reads neither.
	_ "github.com/go-co-op/gocron/v2"
	_ "github.com/google/uuid"
	_ "github.com/jonboulle/clockwork"

	"ticketing/test/kit/pagefiles"
)

const (
	pagePath = "../../../docs/RECIPES.md"
	mark     = "recipe"
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: go run -C test/ecosystem/recipes . EMPTY-DIRECTORY")
	}
	files, err := pagefiles.Read(pagePath, mark)
	if err == nil {
		err = pagefiles.Save(os.Args[1], files)
	}
	if err != nil {
		log.Fatal(err)
	}
}
