// Package secretfiles reads client/testdata/secrets.txt, which says how every program reads a client's secret file.
package secretfiles

import (
	"net/url"
	"os"
	"strconv"
	"strings"

	"ticketing/test/kit/require"
)

// Case is one file. It has either a Secret, or an Error with some words of the refusal.
type Case struct {
	Line, Contents, Secret, Error string
}

// Read takes the path of that file.
func Read(path string) (cases []Case) {
	for line := range strings.Lines(string(require.Value(os.ReadFile(path)))) {
		fields := strings.Fields(line)
		if len(fields) == 0 || line[0] == '#' {
			continue
		}
		c := Case{Line: strings.Join(fields, " "), Contents: require.Value(url.PathUnescape(fields[0]))}
		if expected, isRefused := strings.CutPrefix(require.Value(url.PathUnescape(fields[1])), "!"); isRefused {
			c.Error = expected
		} else {
			c.Secret = expected
		}
		if len(fields) > 2 {
			c.Contents += strings.Repeat("\n", require.Value(strconv.Atoi(fields[2]))-len(c.Contents))
		}
		cases = append(cases, c)
	}
	return cases
}
