package hold

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"ticketing/client"
	"ticketing/cmd/ticket/internal/exit"
	"ticketing/lock"
	"ticketing/test/kit/require"
)

func alwaysFails(string) *checkFailure { return &checkFailure{text: "a typo", exitCode: 1} }

func TestEditsOfTheFileLeaveTheOrderAlone(t *testing.T) {
	t.Parallel()
	inLab(t, 4, nil, func(l *lab) {
		first, _ := l.occupy("0"), l.occupy("1", "2", "3")
		l.takeOut("0")
		jobs := l.queue(24, time.Second)
		for _, out := range [][]string{{"1"}, {"0", "1", "2", "3"}, {"2"}, {"1", "2"}, nil} {
			l.takeOut(out...)
			time.Sleep(2500 * time.Millisecond)
		}
		l.save("0 out of order")
		time.Sleep(5 * time.Second)
		l.takeOut()
		time.Sleep(time.Second) // only some jobs have read that
		first.giveBack()
		l.wantToRunInOrder(jobs)
	})
}

func TestARepairedDeviceServesTheLongestWaiterWhoeverReadsTheFileFirst(t *testing.T) {
	t.Parallel()
	for delay := time.Duration(0); delay < rereadEvery; delay += 70 * time.Millisecond {
		inLab(t, 2, nil, func(l *lab) {
			l.occupy("0")
			l.takeOut("1")
			jobs := l.queue(6, time.Second)
			time.Sleep(delay)
			l.takeOut()
			l.wantToRunInOrder(jobs)
		})
	}
}

func TestARebootingBoardStaysWithTheFirstJob(t *testing.T) {
	t.Parallel()
	for _, dead := range []string{"0", "1"} {
		inLab(t, 2, nil, func(l *lab) {
			l.reboot = 15 * time.Second
			l.setDead(dead, true)
			time.Sleep(time.Second)
			var jobs []*labJob
			for i := range 8 { // each job has found out which is dead before the next one comes
				jobs = append(jobs, l.start(labJob{name: fmt.Sprint(i), length: time.Minute}))
				time.Sleep(time.Second)
			}
			l.wantToRunInOrder(jobs)
		})
	}
}

func TestAJobGetsABusyBoardThatWasDeadAtItsFirstTurn(t *testing.T) {
	t.Parallel()
	inLab(t, 1, nil, func(l *lab) {
		l.reboot = 10 * time.Second
		l.setDead("0", true)
		job := l.start(labJob{name: "first", wait: 15 * time.Minute})
		time.Sleep(5 * time.Minute)
		l.keepQueueFull(3, labJob{length: 30 * time.Second})
		l.setDead("0", false)
		l.wantToRun(job)
	})
}

func TestAJobReachesABusyRepairedDeviceBesideADeadOne(t *testing.T) {
	t.Parallel()
	inLab(t, 2, nil, func(l *lab) {
		l.setDead("0", true)
		l.setDead("1", true)
		job := l.start(labJob{name: "first", wait: 20 * time.Minute})
		time.Sleep(2 * time.Minute)
		l.keepQueueFull(4, labJob{length: 2 * time.Minute}) // the queue is longer than the pause between two rechecks
		time.Sleep(time.Minute)
		l.setDead("1", false)
		l.wantToRun(job)
	})
}

func TestSlowChecksOfDeadDevicesLeaveTimeForARepairedOne(t *testing.T) {
	t.Parallel()
	inLab(t, 3, nil, func(l *lab) {
		for key := range l.devices {
			l.setDead(key, true)
		}
		job := l.start(labJob{wait: 15 * time.Minute, checkTime: checkTimeLimit})
		time.Sleep(10 * time.Minute)
		l.setDead("2", false)
		l.wantToRun(job)
	})
}

func TestAJobDoesNotTakeEveryFailedDeviceForEachRecheck(t *testing.T) {
	t.Parallel()
	inLab(t, 16, nil, func(l *lab) {
		job := l.start(labJob{wait: 10 * time.Minute, checkTime: 5 * time.Second, check: alwaysFails})
		if job.wantToFail(l); l.asked > 3*uint64(job.checks) {
			l.Errorf("the job has sent %d requests for %d checks", l.asked, job.checks)
		}
	})
}

func TestJobsThatArriveWhileTheDeviceIsOutRunInOrder(t *testing.T) {
	t.Parallel()
	for lostPings := range 2 {
		inLab(t, 1, nil, func(l *lab) {
			l.lostPings = lostPings
			l.takeOut("0")
			var jobs []*labJob
			for i := range 8 {
				jobs = append(jobs, l.start(labJob{name: fmt.Sprint(i), length: time.Second}))
				time.Sleep(2700 * time.Millisecond)
			}
			l.takeOut()
			l.wantToRunInOrder(jobs)
		})
	}
}

func TestALargeJobKeepsWhatItHasReservedWhileAnIdleBoardReboots(t *testing.T) {
	t.Parallel()
	for _, checkTime := range []time.Duration{labCheckTime, 11 * time.Second} {
		inLab(t, 3, nil, func(l *lab) {
			l.devices["0"].upAt = time.Now().Add(16 * time.Second)
			held := l.occupy("2")
			large := l.start(labJob{name: "large", take: 3, checkTime: checkTime})
			small := l.start(labJob{name: "small", length: 10 * time.Minute})
			time.Sleep(time.Minute)
			held.giveBack()
			l.wantToRunInOrder([]*labJob{large, small})
		})
	}
}

func TestChecksOfOtherBoardsDoNotCostALargeJobItsGrant(t *testing.T) {
	t.Parallel()
	inLab(t, 3, nil, func(l *lab) {
		l.devices["0"].upAt = time.Now().Add(15 * time.Second)
		large := l.start(labJob{name: "large", take: 3, checkTime: 10 * time.Second})
		small := l.start(labJob{name: "small", length: 10 * time.Minute})
		if l.wantToRunInOrder([]*labJob{large, small}); large.checks != 4 {
			l.Errorf("one of three boards has failed once, and the job has run %d checks", large.checks)
		}
	})
}

// Whether a board is served must not depend on where in the last pause the checks happen to fall.
func TestAJobWaitsOutABootOf22SecondsWhateverItsCheckTakes(t *testing.T) {
	t.Parallel()
	for checkTime := 50 * time.Millisecond; checkTime < patientCheckTime; checkTime += checkTime / 4 {
		for take := 1; take <= 2; take++ {
			inLab(t, take, nil, func(l *lab) {
				l.devices["0"].upAt = time.Now().Add(22 * time.Second)
				first := l.start(labJob{name: fmt.Sprint("with a check of ", checkTime), take: take, checkTime: checkTime})
				later := l.start(labJob{name: "later", length: 10 * time.Minute})
				l.wantToRunInOrder([]*labJob{first, later})
			})
		}
	}
}

func TestRechecksOfDeadDevicesDoNotProlongAKeptGrant(t *testing.T) {
	t.Parallel()
	inLab(t, 6, nil, func(l *lab) {
		for _, key := range []string{"2", "3", "4", "5"} { // so many that one is always due
			l.setDead(key, true)
		}
		held := l.occupy("0", "1")
		job := l.start(labJob{take: 2, wait: 10 * time.Minute, checkTime: 11 * time.Second})
		time.Sleep(5 * time.Minute)
		l.mu.Lock()
		l.devices["0"].upAt = time.Now().Add(15 * time.Second)
		l.mu.Unlock()
		held.giveBack()
		l.wantToRun(job)
	})
}

func TestAKeptDeviceIsCheckedAgainIfItsVariableChanges(t *testing.T) {
	t.Parallel()
	inLab(t, 2, nil, func(l *lab) {
		l.save("0 N=a\n1 N=b")
		l.setDead("0", true)
		checksOfGood := 0
		job := l.start(labJob{take: 2, check: func(key string) *checkFailure {
			if key == "1" {
				checksOfGood++
			} else if l.devices[key].isDead {
				return alwaysFails(key)
			}
			return nil
		}})
		time.Sleep(5 * time.Second)
		l.save("0 N=a\n1 N=c")
		time.Sleep(5 * time.Second)
		l.setDead("0", false)
		if l.wantToRun(job); checksOfGood != 2 {
			l.Errorf("the device has had two values, and %d checks", checksOfGood)
		}
	})
}

func TestAJobSaysThatItIsOutsideTheQueueOnlyOnceItHoldsNothing(t *testing.T) {
	t.Parallel()
	inLab(t, 2, nil, func(l *lab) {
		l.setDead("0", true)
		reports := 0
		job := l.start(labJob{take: 2, wait: time.Minute, onReport: func(text string) {
			if !strings.Contains(text, "outside the queue") {
				return
			}
			reports++
			if l.isHeld("1") {
				l.Errorf("the job holds a good device, and says %q", text)
			}
		}})
		if job.wantToFail(l); reports != 1 {
			l.Errorf("the job has said it %d times", reports)
		}
	})
}

func TestGoodDevicesStayAsBusyBesideADeadOne(t *testing.T) {
	t.Parallel()
	timeFor := func(devices int) (took time.Duration) {
		inLab(t, devices, nil, func(l *lab) {
			l.setDead("0", devices == 4)
			l.wantToRun(l.queue(30, 5*time.Second)...)
			took = time.Since(l.began)
		})
		return took
	}
	if without, with := timeFor(3), timeFor(4); with > without+without/10 {
		t.Errorf("three devices need %v, and %v beside a dead one", without, with)
	}
}

func TestAJobThatCannotRunReservesNothing(t *testing.T) {
	t.Parallel()
	for name, longJobIsFirst := range map[string]bool{"it was granted the dead device": false, "it has only reserved it": true} {
		t.Run(name, func(t *testing.T) {
			inLab(t, 4, nil, func(l *lab) {
				l.setDead("3", true)
				if longJobIsFirst {
					l.occupy("0")
				}
				large := l.start(labJob{name: "large", take: 4, wait: 10 * time.Minute})
				for range 50 {
					time.Sleep(7 * time.Second)
					l.wantToRun(l.start(labJob{name: "short", wait: rebootTime}))
				}
				if <-large.ended; exit.ReasonOf(large.err) != exit.ReasonNoDevices {
					l.Errorf("the large job has ended with %v", large.err)
				}
			})
		})
	}
}

func TestAJobWhoseCheckAlwaysFailsCostsOthersLittle(t *testing.T) {
	t.Parallel()
	inLab(t, 1, nil, func(l *lab) {
		l.start(labJob{name: "mistyped", check: alwaysFails})
		l.keepQueueFull(2, labJob{length: 10 * time.Second})
		time.Sleep(poolWait)
		l.mu.Lock()
		defer l.mu.Unlock()
		if most := int(poolWait / (10*time.Second + labCheckTime)); len(l.started) < most*9/10 {
			l.Errorf("%d jobs have run beside it, and %d would without it", len(l.started), most)
		}
	})
	inLab(t, 1, nil, func(l *lab) {
		l.start(labJob{name: "mistyped", check: alwaysFails})
		time.Sleep(rebootTime)
		for range 200 { // it does not keep an idle device again
			time.Sleep(7 * time.Second)
			l.wantToRun(l.start(labJob{name: "hurried", wait: time.Second}))
		}
	})
}

func TestAskingAgainNeedsNoRoomForASecondRequest(t *testing.T) {
	t.Parallel()
	const jobCount, devices = 5, 3
	inLab(t, devices, func(s *lock.Settings) { s.MaxWaitersPerKey = jobCount }, func(l *lab) {
		first, _ := l.occupy("0"), l.occupy("1", "2")
		jobs := l.queue(jobCount, time.Second)
		if oneTooMany := l.start(labJob{}); !errors.Is(oneTooMany.wantToFail(l), client.ErrBusy) {
			l.Errorf("a job that finds the queue full has ended with %v", oneTooMany.err)
		}
		l.takeOut("2")
		time.Sleep(time.Minute)
		first.giveBack()
		l.wantToRunInOrder(jobs)
	})
}

func (job *labJob) wantToFail(l *lab) error {
	l.Helper()
	if <-job.ended; job.err == nil {
		l.Fatalf("job %s has run on %v", job.name, job.keys)
	}
	return job.err
}

func TestADeviceThatGoesOutCostsNoPosition(t *testing.T) {
	t.Parallel()
	inLab(t, 3, nil, func(l *lab) {
		first, _ := l.occupy("0"), l.occupy("1", "2")
		jobs := l.queue(12, time.Second)
		time.Sleep(1700 * time.Millisecond) // the later jobs read the file first
		l.takeOut("2")
		time.Sleep(time.Minute)
		first.giveBack()
		l.wantToRunInOrder(jobs)
	})
}

func TestNoJobTimesOutBehindItsOwnCheck(t *testing.T) {
	t.Parallel()
	for wait := 5 * time.Second; wait < 3*time.Minute; wait += 5 * time.Second {
		inLab(t, 2, nil, func(l *lab) {
			held := l.occupy("1")
			job := l.start(labJob{take: 2, wait: wait, checkTime: checkTimeLimit})
			time.Sleep(wait - time.Second)
			held.giveBack()
			l.wantToRun(job)
		})
	}
}

func TestNoJobStartsOnADeviceThatWentOutWhileItGaveOthersBack(t *testing.T) {
	t.Parallel()
	inLab(t, 3, nil, func(l *lab) {
		l.releasing = 6 * time.Second
		l.setDead("0", true)
		l.setDead("1", true)
		job := l.start(labJob{wait: time.Minute})
		time.Sleep(3 * time.Second)
		l.takeOut("2")
		job.wantToFail(l)
	})
}

// Each of them keeps its grant once, in case the device is rebooting.
func TestJobsThatCannotRunDoNotProlongEachOthersWait(t *testing.T) {
	t.Parallel()
	const hopeless, small, length = 10, 3, 10 * time.Second
	inLab(t, 4, nil, func(l *lab) {
		l.setDead("0", true)
		var jobs []*labJob
		for range hopeless {
			l.start(labJob{take: 4})
			jobs = append(jobs, l.queue(small, length)...)
		}
		l.wantToRun(jobs...)
		if took := time.Since(l.began); took > hopeless*(length+rebootTime) {
			l.Errorf("the jobs that can run have needed %v", took)
		}
	})
}

func TestAWaitingJobWarnsOnceOfAMistakeThatCameLater(t *testing.T) {
	t.Parallel()
	inLab(t, 2, nil, func(l *lab) {
		held := l.occupy("0", "1")
		job := l.start(labJob{})
		l.save("0 N=0 # hot out\n1 N=1")
		time.Sleep(time.Minute)
		held.giveBack()
		if l.wantToRun(job); len(job.warnings) != 1 || !strings.Contains(job.warnings[0], "jobs still get 0") {
			l.Errorf("the warnings are %q", job.warnings)
		}
	})
}

func TestAJobFindsADeviceThatHasRecovered(t *testing.T) {
	t.Parallel()
	for take := 1; take <= 2; take++ {
		inLab(t, 3, nil, func(l *lab) {
			l.occupy([]string{"1", "2"}[:3-take]...)
			l.setDead("0", true)
			job := l.start(labJob{take: take, wait: 10*time.Minute + recheckPauseMax + 2*rereadEvery})
			time.Sleep(10 * time.Minute)
			l.setDead("0", false)
			l.wantToRun(job)
		})
	}
}

func TestADeviceWithAStuckCheckIsNeverCheckedAgain(t *testing.T) {
	t.Parallel()
	inLab(t, 1, nil, func(l *lab) {
		job := l.start(labJob{check: func(string) *checkFailure { return &checkFailure{text: "it hangs", isStuck: true} }})
		l.wantToRun(l.start(labJob{name: "next", wait: time.Second}))
		l.takeOut("0")
		time.Sleep(time.Minute)
		l.takeOut()
		if err := job.wantToFail(l); job.checks != 1 || !strings.Contains(err.Error(), "0 failed its check (it hangs)") {
			l.Errorf("after %d checks: %v", job.checks, err)
		}
	})
}

func TestOnlyACheckThatIsMissingForAllDevicesEndsTheJob(t *testing.T) {
	t.Parallel()
	for take := 1; take <= 3; take++ {
		for _, code := range []int{exit.CannotRun, exit.NoCommand} {
			inLab(t, 4, nil, func(l *lab) {
				missingFor := func(keys string) func(string) *checkFailure {
					return func(key string) *checkFailure {
						if strings.Contains(keys, key) {
							return &checkFailure{text: "not found", exitCode: code}
						}
						return nil
					}
				}
				l.wantToRun(l.start(labJob{take: take, check: missingFor("0")}))
				l.takeOut("3")
				job := l.start(labJob{take: take, check: missingFor("012")})
				if err, ok := errors.AsType[exit.Error](job.wantToFail(l)); !ok || err.Code != code || time.Since(job.came) > 10*labCheckTime {
					l.Errorf("a job for %d has ended after %v with %v", take, time.Since(job.came), job.err)
				}
			})
		}
	}
}

func TestNoJobStartsWhileItsFileIsInvalid(t *testing.T) {
	t.Parallel()
	for name, spoil := range map[string]func(l *lab){
		"a reason after out":          func(l *lab) { l.save("0 out memory errors") },
		"the only line commented out": func(l *lab) { l.save("# 0") },
		"unreadable": func(l *lab) {
			require.NoError(l, errors.Join(os.Remove(l.path), os.Mkdir(l.path, 0o700)))
		},
		"invalid, and then deleted": func(l *lab) {
			l.save("")
			time.Sleep(2 * rereadEvery)
			require.NoError(l, os.Remove(l.path))
		},
	} {
		t.Run(name, func(t *testing.T) {
			inLab(t, 1, nil, func(l *lab) {
				held := l.occupy("0")
				job := l.start(labJob{})
				spoil(l)
				held.giveBack()
				if err := job.wantToFail(l); exit.ReasonOf(err) != exit.ReasonNoDevices || strings.Count(err.Error(), l.path) < 2 {
					l.Errorf("the error does not blame the file: %v", err)
				}
			})
		})
	}
}

func TestAFileThatHasVanishedKeepsItsLastReading(t *testing.T) {
	t.Parallel()
	inLab(t, 1, nil, func(l *lab) {
		held := l.occupy("0")
		job := l.start(labJob{})
		require.NoError(l, os.Remove(l.path))
		time.Sleep(time.Minute)
		held.giveBack()
		l.wantToRun(job)
	})
}
