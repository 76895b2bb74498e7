package main

import "fmt"

// target is a performance goal, mostly a ratio within one comparison.
type target struct {
	What, Against string
	AtMost        bool // otherwise at least
	Bound         float64
	figure        func(results) (value float64, text string)
	keys          []key // of the records that figure takes
}

// outcome is a target and its latest measurement, if any.
type outcome struct {
	target
	Measured string
	Met      bool
}

func targets() []target {
	const atLeast, atMost = false, true
	ours := func(part string, l load) key { return key{part, l.name, "ticketd", 0} }
	rate := func(r results) (float64, string) { return ratio(r[0].PairsPerSec, r[1].PairsPerSec, "pairs/s") }
	medians := func(r results) (float64, string) { return ratio(r[0].P50, r[1].P50, "µs") }
	tail := func(r results) (float64, string) { return ratio(r[0].P99, r[1].P50, "µs") }
	memory := func(r results) (float64, string) { return ratio(r[0].ResidentMB(), r[1].ResidentMB(), "MB") }
	peer := func(part string, l load, peer string, bound float64) target {
		what := map[string]string{"memory": "in memory", "disk": "on disk", "three": "three nodes"}[part]
		return target{what + ", " + l.name, serverNames[peer], atLeast, bound, rate, []key{ours(part, l), {part, l.name, peer, 0}}}
	}
	held := func(l load) target {
		return target{"a million held keys, " + l.name, "ticketd, a thousand held keys", atLeast, 0.85, rate,
			[]key{{"held", l.name, "ticketd", fullSize.many}, {"held", l.name, "ticketd", fewKeys}}}
	}
	hot := "in memory, " + hotMany.name
	return []target{
		peer("memory", parallel, "redis", 1.2), peer("memory", pipelined, "redis", 2.5), peer("memory", deep, "redis", 6),
		peer("disk", serial, "redis", 1), peer("disk", parallel, "redis", 1.2), peer("disk", pipelined, "redis", 2.5),
		peer("disk", parallel, "etcd", 4), peer("three", parallel, "etcd", 6), peer("three", pipelined, "etcd", 30),
		{"three nodes, one at a time: median latency, etcd / ticketd", "etcd", atLeast, 3, medians,
			[]key{{"three", serial.name, "etcd", 0}, ours("three", serial)}},
		peer("memory", pipelined, "echo", 0.8), peer("disk", serial, "disk", 0.8),
		{hot, "ticketd, " + serial.name, atLeast, 1.5, rate, []key{ours("hot", hotMany), ours("hot", serial)}},
		{hot, "ticketd, " + hotFew.name, atLeast, 0.8, rate, []key{ours("hot", hotMany), ours("hot", hotFew)}},
		{hot + ": largest step in latency", "the previous percentile", atMost, 2, largestStep, []key{ours("hot", hotMany)}},
		held(parallel), held(pipelined),
		{"a million held keys, resident memory", "Redis", atMost, 1.2, memory,
			[]key{{"held", heldMemory, "ticketd", fullSize.many}, {"held", heldMemory, "redis", fullSize.many}}},
		{"10,000 idle connections, resident memory in MB", "", atMost, 100, idleMegabytes, []key{{"idle", idleMemory, "ticketd", 0}}},
		{"in memory, p99 of the " + most.name, "ticketd, p50 at 50 %", atMost, 10, tail, []key{ours("memory", most), ours("memory", half)}},
	}
}

func (all results) outcomes() (outcomes []outcome, met int) {
	for _, t := range targets() {
		o, value := outcome{target: t}, 0.0
		if found := all.latest(t.keys...); found != nil {
			value, o.Measured = t.figure(found)
		}
		if o.Met = o.Measured != "" && (t.AtMost && value <= t.Bound || !t.AtMost && value >= t.Bound); o.Met {
			met++
		}
		outcomes = append(outcomes, o)
	}
	return outcomes, met
}

func ratio(a, b float64, unit string) (float64, string) {
	return a / b, fmt.Sprintf("%s / %s %s = %.2f", thousands(a), thousands(b), unit, a/b)
}

// largestStep compares neighbouring percentiles from p50 to p99. A fair queue gives
// a slope; a delay that hits only some waiters gives a step.
func largestStep(r results) (largest float64, text string) {
	for i := 1; i < len(r[0].Curve); i++ {
		low, high := r[0].Curve[i-1], r[0].Curve[i]
		if step, detail := ratio(high[1], low[1], "µs"); low[0] >= 50 && high[0] <= 99 && step > largest {
			largest, text = step, fmt.Sprintf("p%v: %s", high[0], detail)
		}
	}
	return largest, text
}

func idleMegabytes(r results) (float64, string) {
	if r[0].Conns != fullSize.idle {
		return 0, ""
	}
	return r[0].ResidentMB(), fmt.Sprintf("%.0f MB", r[0].ResidentMB())
}
