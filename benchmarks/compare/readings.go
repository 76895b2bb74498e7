package main

import "fmt"

// row describes a line of a table that has one named figure of ticketd on each line.
type row struct {
	what              string
	part, load, field string
	format            string // of the value, with its unit
}

// reading is a row with its latest value.
type reading struct{ What, Value string }

var millionKeyRows = []row{
	{"Peak memory of the leader", "steady", leaderMemory, "peak_mb", "%.0f MB"},
	{"Largest size of a store", "steady", snapshotStall, "largest_store_mb", "%.0f MB"},
	{"Median latency at 15,000 pairs/s, in a usual second", "steady", snapshotStall, "usual_p50_ms", "%.1f ms"},
	{"The same in the worst second of a run that includes a snapshot", "steady", snapshotStall, "worst_p50_ms", "%.1f ms"},
	{"Slowest pair of that run", "steady", snapshotStall, "max_ms", "%.0f ms"},
	{"Written to disk per pair and node, with 64 connections", "steady", bytesWritten, "disk_bytes_per_pair", "%.0f bytes"},
	{"The same, as the kernel charges it to the leader", "steady", bytesWritten, "charged_bytes_per_pair", "%.0f bytes"},
	{"The same, by `ticketd_store_written_bytes_total`", "steady", bytesWritten, "metric_bytes_per_pair", "%.0f bytes"},
	{"Time to free all keys when their leases end together", "mass-expiry", massExpiry, "all_freed_s", "%.1f s"},
	{"Longest delay of a waiter whose key expires just after them", "mass-expiry", massExpiry, "waiter_late_s", "%.2f s"},
	{"p99 of other clients' acquires before that", "mass-expiry", massExpiry, "others_usual.p99_ms", "%.1f ms"},
	{"p99 of other clients' acquires meanwhile", "mass-expiry", massExpiry, "others_during.p99_ms", "%.1f ms"},
}

// readings leaves out the rows that were never measured.
func (all results) readings() (found []reading) {
	for _, r := range millionKeyRows {
		if value, ok := all.figure(r.part, r.load, r.field); ok {
			found = append(found, reading{r.what, fmt.Sprintf(r.format, value)})
		}
	}
	return found
}
