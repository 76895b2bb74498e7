package look

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"ticketing/internal/api"
	"ticketing/internal/quota"
)

func TestTopFitsEveryTerminalAndKeepsTheSortedColumn(t *testing.T) {
	u := api.Usage{PrefixesEstimated: true}
	for i := range 30 {
		row := api.UsageRow{Name: strings.Repeat("n", 60), Keys: 1e6, RefusalsPerS: 4711, Quota: quota.Quota{Keys: 1e6}}
		u.Names = append(u.Names, row)
		row.Host, row.Quota = fmt.Sprint("192.0.2.", i), quota.Quota{}
		u.Hosts, u.Prefixes = append(u.Hosts, row), append(u.Prefixes, api.PrefixUsage{Prefix: "\x1b[31m" + strings.Repeat("é", 60), Keys: 9})
	}
	control := regexp.MustCompile(`\x1b\[(H|K|J|\?7[lh])`)
	for width := 1; width <= 130; width++ {
		for _, height := range []int{1, 5, 13, 24} {
			screen := control.ReplaceAllString(topScreen("title", []string{"late"}, &u, "refusals", width, height, false), "")
			lines := strings.Split(screen, "\n")
			tooWide := slices.ContainsFunc(lines, func(line string) bool { return utf8.RuneCountInString(line) > width })
			useful := regexp.MustCompile(`(?s)\nnnn[^\n]* 4711\n.*\n192.0.2.0 [^\n]* 4711.*PREFIX\n +~9`).MatchString(screen)
			if len(lines) > height || tooWide || strings.Contains(screen, "\x1b") || width >= 27 && height >= 13 && !useful {
				t.Fatalf("%d by %d:\n%s", width, height, screen)
			}
		}
	}
}
