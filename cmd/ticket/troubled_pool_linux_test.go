package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"ticketing/test/kit/cluster"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

// A pool grants its lowest free keys, so these two are in the way most often.
const (
	deadDevice = "device0"
	outDevice  = "device1"
)

// openDevices begins the check and the command of a job. A device is a file that the kernel keeps locked until the last
// process that has inherited it is gone. So it shows any overlap, however short.
const openDevices = `for device in ${DEVICES//,/ }; do
  exec {file}>"$device"
  flock --nonblock $file || echo "job $JOB has found another job's process on $device" >>overlaps
done
`

// failOnDeadDevice ends the check and the command.
const failOnDeadDevice = "[[ $DEVICES != *" + deadDevice + "* ]]"

// untidyJob works until it has read a line from the descriptor 3. Every fifth leaves a process that is slow to stop.
const untidyJob = openDevices + `echo "$JOB $TICKET_TOKEN ${DEVICES//,/ }" >>log
if ((JOB % 5 == 0)); then (cd leftovers && exec work slow) & fi
read permit <&3
` + failOnDeadDevice

// savePool replaces the file of eight devices in one step.
func (q *deviceQueue) savePool(out ...string) {
	var lines []string
	for i, key := range devices(8) {
		device := fmt.Sprint("device", i)
		line := key + " DEVICES=" + device
		if slices.Contains(out, device) {
			line += " out"
		}
		lines = append(lines, line)
	}
	q.must(os.WriteFile(q.path("pool.new"), []byte(strings.Join(lines, "\n")), 0o600))
	q.must(os.Rename(q.path("pool.new"), q.path("pool")))
}

// startUntidyJobs starts jobs that each want one to three devices of a pool file.
func startUntidyJobs(t *testing.T, addrs []string, count int) *deviceQueue {
	q := newDeviceQueue(t, addrs)
	q.savePool()
	q.must(os.Mkdir(q.path("leftovers"), 0o700))
	q.must(os.WriteFile(q.path("leftovers/log"), nil, 0o600))
	q.must(os.WriteFile(q.path("check"), []byte(openDevices+failOnDeadDevice), 0o600))
	random := rand.New(rand.NewPCG(need.Seed(t), 0))
	for range count {
		q.startJob("--pool pool --check 'bash check'", 1+random.IntN(3), "bash", untidyJob)
	}
	return q
}

// markOut returns a token that is lower than that of any later grant.
func (q *deviceQueue) markOut() (token uint64) {
	q.savePool(outDevice)
	stdout, _ := wantCode(q.T, q.command("ticket acquire --lease=30s mark"), 0)
	return require.Value(strconv.ParseUint(strings.TrimSpace(stdout), 10, 64))
}

func (q *deviceQueue) wantNoLaterJobOnTheDeviceThatIsOut(mark uint64) {
	later := 0
	for line := range strings.Lines(q.read("log")) {
		fields := strings.Fields(line)
		if require.Value(strconv.ParseUint(fields[1], 10, 64)) < mark {
			continue
		}
		later++
		if slices.Contains(fields[2:], outDevice) {
			q.Errorf("job %s has started on the device that is out", fields[0])
		}
	}
	if later == 0 {
		q.Error("no job was granted its devices after the mark")
	}
	q.Logf("%d of %d jobs were granted their devices after the mark", later, len(q.jobs))
}

func TestJobsSurviveBrokenDevicesLeftoversAndKilledLeaders(t *testing.T) {
	t.Parallel()
	need.Program(t, "bash")
	need.Program(t, "flock")
	members := cluster.ForTest(t, cluster.Options{Nodes: 3})
	require.NoError(t, members.StartAll())
	require.NoError(t, members.AwaitSettled(t.Context()))
	const batch = 10
	batches := need.Size(2, 12)
	q := startUntidyJobs(t, members.Addrs(), batches*batch)
	var mark uint64
	for i := range batches {
		if i == batches/2 {
			mark = q.markOut()
		}
		q.killLeaderDuringBatch(members, i, batch)
	}
	q.wantAllToFinish()
	q.wantNoLaterJobOnTheDeviceThatIsOut(mark)
	if overlaps := q.read("overlaps"); overlaps != "" {
		t.Error(overlaps)
	}
	if ended, want := strings.Count(q.read("errors"), "has left running"), len(q.jobs)/5; ended != want {
		t.Errorf("%d jobs have ended a leftover process, want %d", ended, want)
	}
}
