package hold

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"ticketing/test/kit/need"
)

// seededWait leaves time for all jobs of a run, even if each has slow checks on many devices.
const seededWait = 3 * time.Hour

// The lab fails if two jobs share a device, or one starts on a device that is out. The referee judges order and delays.
func TestEachJobThatCanRunDoesSoWhateverHappensToTheDevices(t *testing.T) {
	t.Parallel()
	seed := need.Seed(t)
	for run := range need.SizeUnlessShort(uint64(20), 1000) {
		random := rand.New(rand.NewPCG(seed, run))
		devices := 2 + random.IntN(5)
		t.Run(fmt.Sprint(run), func(t *testing.T) {
			inLab(t, devices, nil, func(l *lab) {
				l.referee = newReferee(l)
				troubleTheDevices(l, random)
			})
		})
	}
}

func troubleTheDevices(l *lab, random *rand.Rand) {
	devices := len(l.devices)
	anyDevice := func() string { return fmt.Sprint(random.IntN(devices)) }
	var checkWaits time.Duration
	switch random.IntN(3) {
	case 0:
		l.reboot = seconds(random, 15)
	case 1:
		l.reboot = seconds(random, 50)
		checkWaits = 50 * time.Second
	}
	anyJob := func(name string, take int) labJob {
		length := 5*time.Second + seconds(random, 30)
		return labJob{name: name, take: take, length: length, wait: seededWait, checkTime: anyCheckTime(random), checkWaits: checkWaits}
	}
	devicesBreak := random.IntN(4) > 0
	deadForGood := 0
	if devicesBreak {
		deadForGood = random.IntN(2)
	}

	l.keepQueueFull(devices+2, anyJob("", 1))
	for i := range 30 {
		time.Sleep(seconds(random, 15))
		switch event := random.IntN(18); {
		case event < 8:
			l.start(anyJob(fmt.Sprint(i), 1+random.IntN(devices-deadForGood)))
		case event == 8:
			job := anyJob(fmt.Sprint("hopeless ", i), 1+random.IntN(devices))
			job.check = alwaysFails
			l.start(job)
		case !devicesBreak:
		case event < 12:
			l.takeOut([]string{anyDevice(), anyDevice(), anyDevice()}[random.IntN(4):]...)
		default:
			l.setDead(anyDevice(), random.IntN(2) == 0)
		}
	}
	l.takeOut()
	for i := range devices {
		l.setDead(fmt.Sprint(i), i < deadForGood)
	}

	l.mu.Lock()
	canRun := slices.DeleteFunc(slices.Clone(l.arrived), (*labJob).isHopeless)
	l.mu.Unlock()
	if deadForGood > 0 {
		l.start(anyJob("too large", devices))
	}
	l.wantToRun(canRun...)
}

// On a host with nothing else to do, all of the sound job's wait is the fault of the others.
func TestJobsWhoseChecksAllFailDelayALaterJobByOneChanceAtEachDevice(t *testing.T) {
	t.Parallel()
	seed := need.Seed(t)
	for run := range need.SizeUnlessShort(uint64(20), 1000) {
		random := rand.New(rand.NewPCG(seed, run))
		devices := 1 + random.IntN(8)
		t.Run(fmt.Sprint(run), func(t *testing.T) {
			inLab(t, devices, nil, func(l *lab) {
				var allowed time.Duration
				for range 1 + random.IntN(3) {
					job := l.start(labJob{take: 1 + random.IntN(devices), checkTime: anyCheckTime(random), check: alwaysFails})
					allowed += job.mostDelay(devices)
				}
				time.Sleep(seconds(random, 600) * time.Duration(random.IntN(2)))
				sound := l.start(labJob{name: "sound", take: 1 + random.IntN(devices), checkTime: time.Millisecond})
				l.wantToRun(sound)
				if waited := sound.ran.Sub(sound.came); waited > allowed {
					l.Errorf("the sound job has waited for %v, and the manual allows %v", waited, allowed)
				}
			})
		})
	}
}

func seconds(random *rand.Rand, most int) time.Duration {
	return time.Duration(random.Int64N(int64(most) * int64(time.Second)))
}

// anyCheckTime is between 0.1 s and a minute, with each order of magnitude as likely as the next.
func anyCheckTime(random *rand.Rand) time.Duration {
	return time.Duration(float64(100*time.Millisecond) * math.Pow(600, random.Float64()))
}
