package main

import (
	"errors"
	"fmt"
	"time"
)

// watchLibraries is the part that times the watches of each of our libraries.
const watchLibraries = "watch-libraries"

const (
	manyWatches = 1000
	// handOffPause lets the last watch ask again.
	handOffPause = 5 * time.Millisecond
)

func (c *comparison) watchLibraryParts() (parts []part) {
	for _, l := range []struct {
		name, language, command string
		warmUps                 int
	}{
		{"Go", "go", ourElection, 1},
		{"Python, threads", "python", "python3 -B benchmarks/clients/python/watch.py threads", 1},
		{"Python, asyncio", "python", "python3 -B benchmarks/clients/python/watch.py tasks", 1},
		{"TypeScript", "typescript", "node benchmarks/clients/typescript/watch.js", 3},
		{"Java", "java", "java Watches", javaWarmUps},
	} {
		s := c.loadedBy(c.secureCluster("ticketd"), l.language, l.command, l.warmUps)
		parts = append(parts, part{watchLibraries, threeNodes, func(p part) (results, error) { return c.timeWatches(p, l.name) }, pinned([]*server{s})})
	}
	return parts
}

func (c *comparison) timeWatches(p part, name string) (results, error) {
	k := &watchedKey{server: p.servers[0]}
	defer k.stop()
	if err := errors.Join(awaitClusters(p.servers), k.elect(c.library("go", ourElection, 0))); err != nil {
		return nil, err
	}
	one, err := c.costsOfWatches(k, 1)
	if err != nil {
		return nil, fmt.Errorf("%s, one watch: %w", name, err)
	}
	many, err := c.costsOfWatches(k, min(manyWatches, c.size.fleet))
	if err != nil {
		return nil, fmt.Errorf("%s, many watches: %w", name, err)
	}
	return results{c.trialRecord(p, k.server, name, map[string]any{"one": one, "many": many})}, nil
}

// costsOfWatches starts a process in which one client has that many watches of the key.
func (c *comparison) costsOfWatches(k *watchedKey, watches int) (map[string]any, error) {
	defer k.stopWatchers()
	if err := k.watch("watches", watches); err != nil {
		return nil, err
	}
	pause := handOffPause + time.Duration(watches)*pauseForEachWatch
	if _, err := k.repeatHandOff(1, time.Duration(k.server.library.warmUps)*c.size.warm, pause); err != nil {
		return nil, err
	}
	before, err1 := k.watchersTime()
	times, err2 := k.repeatHandOff(c.size.handOffs, 2*c.size.length, pause)
	after, err3 := k.watchersTime()
	if err := errors.Join(err1, err2, err3); err != nil {
		return nil, err
	}
	trial := percentiles(times)
	trial["watches"], trial["client_us"] = float64(watches), float64((after-before).Microseconds())/float64(len(times)*watches)
	return trial, nil
}

// repeatHandOff goes on until it has reached both the count and the length.
func (k *watchedKey) repeatHandOff(count int, length, pause time.Duration) (times []time.Duration, err error) {
	for began := time.Now(); len(times) < count || time.Since(began) < length; time.Sleep(pause) {
		took, err := k.handOff()
		if err != nil {
			return nil, err
		}
		times = append(times, took)
	}
	return times, nil
}
