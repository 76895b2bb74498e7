package sim

import (
	"reflect"

	"ticketing/consensus"
	"ticketing/lock"
	"ticketing/node/exchange"
)

// What queueing costs
//
// A leader that is queueing a burst of commands answers nobody and sends no heartbeat. Processor time and the runtime's
// count of allocations would show how long that takes, but they differ from one run to the next. So the simulator counts
// the objects that the node has in memory before and after it takes the burst, and charges for each new one. That needs no
// knowledge of the queues. It does not see work that leaves nothing behind, such as a slow search.

const (
	// objectsPerCommit is how many objects a leader makes in one commit time. A real one makes about 1.5 million in an
	// election timeout, which is three for each lock of a fleet with 500,000. So it is here, where the timeout is about ten commits
	// and the large holder stands for that fleet.
	objectsPerCommit = 2000
	// bytesReadPerCommit is how many bytes of commands a leader reads and copies in one commit time.
	bytesReadPerCommit = 100 * loadEntryBytes
	// burstBytes is the least submission whose objects are counted. Counting in every round would make the search slow.
	burstBytes = 8 * loadEntryBytes
)

// submit gives the node what its edge has received, and returns how long that takes.
func (m *loadMember) submit() Time {
	var s exchange.Submission
	m.edge.TakeSubmission(&s)
	bytes := len(s.Commands)
	commit := m.run.commitTime()
	reading := commit * Time(bytes) / bytesReadPerCommit
	if bytes < burstBytes {
		m.node.Submit(0, &s)
		return reading
	}

	before := countObjects(m.node)
	m.node.Submit(0, &s)
	made := max(0, countObjects(m.node)-before)
	took := reading + commit*Time(made)/objectsPerCommit
	m.run.trace.line(m.run.now, m.String(), "queue", "%d bytes in %d objects, which takes %.3f s", bytes, made, took.Seconds())
	return took
}

// countObjects returns how many objects can be reached from root. An object is the target of a pointer, the array
// of a slice, or an entry of a map. The lock table and the log are left out: they are large, and queue nothing.
func countObjects(root any) int {
	c := objectCounter{seen: map[objectID]bool{}}
	c.visit(reflect.ValueOf(root))
	return c.objects
}

type objectCounter struct {
	objects int
	seen    map[objectID]bool
}

// objectID includes the type, because a struct has the same address as its first field.
type objectID struct {
	address uintptr
	typ     reflect.Type
}

func (c *objectCounter) visit(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		leftOut := v.Type() == reflect.TypeFor[*lock.Table]() || v.Type() == reflect.TypeFor[*consensus.Core]()
		if !leftOut && c.isNew(v) {
			c.objects++
			c.visit(v.Elem())
		}
	case reflect.Map:
		if c.isNew(v) {
			c.objects += v.Len()
			for entry := v.MapRange(); entry.Next(); {
				c.visit(entry.Key())
				c.visit(entry.Value())
			}
		}
	case reflect.Slice:
		if v.Len() > 0 {
			c.objects++
			c.visitElements(v)
		}
	case reflect.Array:
		c.visitElements(v)
	case reflect.Struct:
		for i := range v.NumField() {
			c.visit(v.Field(i))
		}
	case reflect.Interface:
		c.visit(v.Elem())
	}
}

func (c *objectCounter) visitElements(v reflect.Value) {
	if v.Type().Elem().Kind() == reflect.Uint8 {
		return // bytes lead nowhere, and there are millions
	}
	for i := range v.Len() {
		c.visit(v.Index(i))
	}
}

// isNew reports whether the pointer or map v leads to something that has not been visited, and notes the visit.
func (c *objectCounter) isNew(v reflect.Value) bool {
	id := objectID{v.Pointer(), v.Type()}
	if v.IsNil() || c.seen[id] {
		return false
	}
	c.seen[id] = true
	return true
}
