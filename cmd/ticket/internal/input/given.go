package input

import "github.com/alecthomas/kong"

// TimesGiven counts how often a flag is on the command line.
func TimesGiven(parsed *kong.Context, flag string) (n int) {
	for _, p := range parsed.Path {
		if p.Flag != nil && p.Flag.Name == flag {
			n++
		}
	}
	return n
}
