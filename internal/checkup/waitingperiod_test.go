package checkup

import (
	"testing"

	"ticketing/internal/api"
)

func TestOnlyAClusterWithoutAnyWaitingPeriodGetsTheNote(t *testing.T) {
	for name, c := range map[string]struct {
		change func(views []*api.Status)
		noted  bool
	}{
		"the default settings": {func([]*api.Status) {}, true},
		"--grant-after on one": {func(v []*api.Status) { v[2].Settings[api.SettingGrantAfter] = "1m0s" }, false},
		"--max-lease on one":   {func(v []*api.Status) { v[1].MaxLeaseS = 60 }, false},
		"a standalone server":  {func(v []*api.Status) { v[0].Cluster = "" }, false},
	} {
		views := healthy()
		for _, s := range views {
			s.Settings[api.SettingGrantAfter] = "0s"
		}
		c.change(views)
		if found := MissingWaitingPeriod(views); (found != nil) != c.noted {
			t.Errorf("%s: %s", name, summary(found))
		}
	}
}
