package backend

import (
	"fmt"
	"strings"
	"testing"

	"ticketing/lock"
	"ticketing/server/internal/admin"
)

// BenchmarkSearch reports the processor time in which a million locks are searched in vain. The
// row "prefix" is the scan alone.
func BenchmarkSearch(b *testing.B) {
	for _, table := range []struct{ name, key, note string }{
		{"usual", "Orders/invoice-%07d", "deploy@web-%d pid 4121 report.py"},
		{"long", strings.Repeat("счёт/", 13) + "%07d", strings.Repeat("Отчёт ", 10) + "%d"},
	} {
		b.Run(table.name, func(b *testing.B) {
			m := newMemoryNode(b)
			for i := range 1_000_000 {
				m.submit(lock.AppendRequest(lock.AppendIdentify(nil, 0, "192.0.2.17:40312", "billing"), 0, &lock.Request{
					Number: uint64(i + 1), LeaseMillis: 60_000, Limit: 1,
					Keys: [][]byte{fmt.Appendf(nil, table.key, i)}, Note: fmt.Appendf(nil, table.note, i%1000),
				}))
			}
			m.settle()
			b.Run("prefix", func(b *testing.B) { timeScan(b, m, admin.Query{Prefix: "none"}) })
			for _, text := range []string{"z", "zip", "orders/invoice-x", "192.0.2.99", "отчёты"} {
				b.Run(text, func(b *testing.B) { timeScan(b, m, admin.Query{Search: admin.NewSearch(text)}) })
			}
		})
	}
}

func timeScan(b *testing.B, m *memoryNode, q admin.Query) {
	q.Limit = 100
	scan := job{run: func(b *testing.B, _ int, w *stopwatch) {
		for l := (&listing{query: q}); !l.done; {
			if w.time(func() { l.visit(m.Node) }); len(l.found) > 0 {
				b.Fatalf("found %+v", l.found[0])
			}
		}
	}}
	var w stopwatch
	for b.Loop() {
		scan.measure(b, 0, &w)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(w.total().Seconds()*1e3, "ms/scan")
}
