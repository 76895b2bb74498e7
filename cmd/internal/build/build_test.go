package build

import (
	"runtime/debug"
	"testing"
	"time"
)

func inClone(module, modified string) *debug.BuildInfo {
	return &debug.BuildInfo{Main: debug.Module{Version: module}, Settings: []debug.BuildSetting{
		{Key: "vcs.revision", Value: "8f22b58191e8248ab2e5d86bf919f2978923cfa3"},
		{Key: "vcs.time", Value: "2026-12-17T11:36:19Z"},
		{Key: "vcs.modified", Value: modified},
	}}
}

func asModule(version string) *debug.BuildInfo {
	return &debug.BuildInfo{Main: debug.Module{Version: version}}
}

func TestEveryBuildHasAVersionNumber(t *testing.T) {
	const pseudo = "v0.0.0-20261217113619-8f22b58191e8"
	for _, c := range []struct {
		stamped string
		info    *debug.BuildInfo
		want    string
	}{
		{"1.2.3", inClone(pseudo, "false"), "1.2.3"},
		{"", inClone(pseudo, "false"), "1.3.0+8f22b58"},
		{"", inClone("(devel)", "false"), "1.3.0+8f22b58"},
		{"", inClone(pseudo+"+dirty", "true"), "1.3.0+8f22b58.dirty"},
		{"", inClone("v1.3.0", "false"), "1.3.0"},
		{"", inClone("v1.3.0+dirty", "true"), "1.3.0+8f22b58.dirty"},
		{"", inClone("v1.3.0-rc1", "false"), "1.3.0-rc1"},
		{"", inClone("v1.3.0-rc1.0.20261217113619-8f22b58191e8", "false"), "1.3.0+8f22b58"},
		{"", asModule("v1.3.0"), "1.3.0"},
		{"", asModule("v0.0.0-20261217113619-8f22b58191e8"), "1.3.0+8f22b58"},
		{"", asModule("v0.0.0"), "1.3.0"}, // as an application requires it beside a replace line
		{"", asModule("(devel)"), "1.3.0"},
		{"", &debug.BuildInfo{}, "1.3.0"},
	} {
		if got := versionOf(c.stamped, "1.3.0", c.info); got != c.want {
			t.Errorf("stamp %q, module %q: got %q, want %q", c.stamped, c.info.Main.Version, got, c.want)
		}
	}
}

func TestDateIsTheStampOrThatOfTheCommit(t *testing.T) {
	for _, c := range []struct {
		stamped string
		info    *debug.BuildInfo
		want    string
	}{
		{"1800000000", &debug.BuildInfo{}, "2027-01-15T08:00:00Z"},
		{"", inClone("(devel)", "false"), "2026-12-17T11:36:19Z"},
		{"", &debug.BuildInfo{}, "2026-01-01T00:00:00Z"},
		{"0", &debug.BuildInfo{}, "2026-01-01T00:00:00Z"},
	} {
		if got := dateOf(c.stamped, c.info).Format(time.RFC3339); got != c.want {
			t.Errorf("stamp %q: got %s, want %s", c.stamped, got, c.want)
		}
	}
}
