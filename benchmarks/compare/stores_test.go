package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"ticketing/test/kit/cluster"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

func TestEachNodeGetsAFastDiskOfItsOwn(t *testing.T) {
	need.Capability(t, cluster.DiskMissing())
	s := stores{fileSystem: "ext4"}
	t.Cleanup(func() { require.NoError(t, s.remove()) })
	require.NoError(t, s.create("", 2))
	dirs := s.dirs
	devices := map[uint64]bool{}
	for _, dir := range dirs {
		var stat unix.Stat_t
		require.NoError(t, unix.Stat(dir, &stat))
		devices[stat.Dev] = true
		cache := contents(t, fmt.Sprintf("/sys/dev/block/%d:%d/queue/write_cache", unix.Major(stat.Dev), unix.Minor(stat.Dev)))
		if strings.TrimSpace(cache) != "write through" {
			t.Errorf("%s has the cache %q", dir, cache)
		}
	}
	if len(devices) != 2 {
		t.Errorf("%q are on %d devices", dirs, len(devices))
	}
	require.NoError(t, s.remove())
	for _, dir := range dirs {
		if _, err := os.Stat(filepath.Dir(dir)); !os.IsNotExist(err) {
			t.Errorf("%s is left: error %v", dir, err)
		}
	}
}
