package main

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"ticketing/jepsen/testbed"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

func TestAllRoutesGetTheCongestionControlAndOnlyTheServersTheTimeout(t *testing.T) {
	need.Slow(t)
	need.Capability(t, testbed.Missing("netns"))
	network := require.Value(newFaultNetwork(t.TempDir()))
	t.Cleanup(func() { require.NoError(t, network.Close()) })
	trial := faultTrial{network: network, conditions: faultConditions{congestion: "reno", rtoMin: 10 * time.Millisecond}}
	require.NoError(t, trial.shapeNetwork())
	for link, wantTimeout := range map[[2]int]bool{{1, 2}: true, {3, 1}: true, {1, clientsA}: false, {clientsB, 2}: false} {
		var route string
		require.NoError(t, network.Host(link[0]).Enter(func() (err error) {
			route, err = output("ip", "route", "get", network.Host(link[1]).IP())
			return err
		}))
		if !strings.Contains(route, "congctl reno") || strings.Contains(route, "rto_min lock 10ms") != wantTimeout {
			t.Errorf("the link %v has the route %s", link, route)
		}
	}
}

func TestAnOldKernelRefusesOnlyTheRTOOptions(t *testing.T) {
	need.Capability(t, testbed.Missing("netns")) // a filter takes the same privilege
	const inChild = "COMPARE_TEST_OLD_KERNEL"
	if os.Getenv(inChild) == "" { // the filter would outlast the test
		t.Setenv(inChild, "1")
		_, err := output(require.Value(os.Executable()), "-test.run=^"+t.Name()+"$")
		require.NoError(t, err)
		return
	}
	require.NoError(t, refuseRTOOptions())
	socket := require.Value(unix.Socket(unix.AF_INET, unix.SOCK_STREAM, 0))
	defer unix.Close(socket)
	for option, want := range map[int]error{tcpRTOMax: unix.ENOPROTOOPT, tcpRTOMin: unix.ENOPROTOOPT, unix.TCP_USER_TIMEOUT: nil} {
		if err := unix.SetsockoptInt(socket, unix.IPPROTO_TCP, option, 100_000); !errors.Is(err, want) {
			t.Errorf("option %d: got %v, want %v", option, err, want)
		}
	}
}
