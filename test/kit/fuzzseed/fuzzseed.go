// Package fuzzseed gives fuzz targets real inputs to start from: the stores and the requests
// that test/live/compat has recorded.
package fuzzseed

import (
	"archive/zip"
	"io"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"ticketing/test/kit/require"
)

// fileMaxBytes keeps the fuzzer fast: a store's log file has megabytes.
const fileMaxBytes = 8 << 10

// StoreFiles returns the beginning of each file of the recorded stores whose name matches pattern.
func StoreFiles(t testing.TB, pattern string) (files [][]byte) {
	for _, name := range fixtures(t, "stores/testdata/*/*.zip") {
		archive, err := zip.OpenReader(name)
		require.NoError(t, err)
		defer archive.Close()
		for _, file := range archive.File {
			if matches, _ := path.Match(pattern, path.Base(file.Name)); matches {
				r, err := file.Open()
				require.NoError(t, err)
				data, err := io.ReadAll(io.LimitReader(r, fileMaxBytes))
				require.NoError(t, err)
				files = append(files, data)
			}
		}
	}
	if files == nil {
		t.Fatalf("no recorded store has a file %s", pattern)
	}
	return files
}

// Queries returns the query strings of the recorded HTTP requests whose path matches the
// regular expression route.
func Queries(t testing.TB, route string) (queries []string) {
	request := regexp.MustCompile(`(?:GET|POST) (?:` + route + `)\?(\S+) =>`)
	for _, name := range fixtures(t, "testdata/http*.txt") {
		text, err := os.ReadFile(name)
		require.NoError(t, err)
		for _, match := range request.FindAllSubmatch(text, -1) {
			queries = append(queries, string(match[1]))
		}
	}
	if queries == nil {
		t.Fatalf("no recorded request for %s has a query", route)
	}
	slices.Sort(queries)
	return slices.Compact(queries)
}

// fixtures returns the files below test/live/compat that match pattern.
func fixtures(t testing.TB, pattern string) []string {
	dir, err := os.Getwd()
	require.NoError(t, err)
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if files, _ := filepath.Glob(filepath.Join(dir, "test/live/compat", pattern)); files != nil {
			return files
		}
	}
	return nil
}
