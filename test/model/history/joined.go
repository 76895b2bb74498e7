package history

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/anishathalye/porcupine"
)

// group is keys that are searched together, since sets have joined them: a set
// is granted and released at one instant for all of its keys.
type group struct {
	keys  []*keyLog
	place map[string]int // in keys, by name
}

// joined groups the keys that sets connect. A group above maxJoined is searched key by key,
// which can miss violations but invents none.
func joined(keys []*keyLog) []*group {
	root := map[string]string{}
	var find func(string) string
	find = func(name string) string {
		if root[name] == "" || root[name] == name {
			return name
		}
		root[name] = find(root[name])
		return root[name]
	}
	for _, k := range keys {
		for _, o := range k.ops {
			for _, other := range o.Set {
				root[find(other)] = find(k.name)
			}
		}
	}
	groups := map[string]*group{}
	var list []*group
	for _, k := range keys {
		if k.shared {
			list = append(list, k.byToken()...)
			continue
		}
		g := groups[find(k.name)]
		if g == nil {
			g = &group{}
			groups[find(k.name)] = g
			list = append(list, g)
		}
		g.keys = append(g.keys, k)
	}
	return split(list)
}

// split takes groups apart that are too large.
func split(list []*group) (groups []*group) {
	for _, g := range list {
		if len(g.keys) <= maxJoined {
			groups = append(groups, g)
			continue
		}
		for _, k := range g.keys {
			groups = append(groups, &group{keys: []*keyLog{k}})
		}
	}
	for _, g := range groups {
		g.place = map[string]int{}
		for i, k := range g.keys {
			g.place[k.name] = i
		}
	}
	return groups
}

func (g *group) name() string {
	var names []string
	for _, k := range g.keys {
		names = append(names, k.name)
	}
	return strings.Join(names, " ")
}

// firstCall is when the first answered request about the group was sent.
func (g *group) firstCall() int64 {
	first := int64(Never)
	for _, k := range g.keys {
		if len(k.ops) > 0 {
			first = min(first, k.ops[0].Call)
		}
	}
	return first
}

// mine are the places of those keys of o that are in the group.
func (g *group) mine(o *Op) (places []int) {
	for _, name := range o.Keys() {
		if i, ok := g.place[name]; ok {
			places = append(places, i)
		}
	}
	return places
}

// searched is what takes part in the search, by call.
func (g *group) searched() []porcupine.Operation {
	if len(g.keys) == 1 {
		return g.keys[0].searched()
	}
	var ops []*Op
	for _, k := range g.keys {
		for _, o := range k.ops {
			if k == g.keys[g.mine(o)[0]] && !g.droppable(o) {
				ops = append(ops, o)
			}
		}
	}
	slices.SortStableFunc(ops, func(a, b *Op) int { return cmp.Compare(a.Call, b.Call) })
	return withoutImplied(ops)
}

// droppable is keyLog.droppable for a set or a pool: a time-out needs one unavailable key more than
// it can spare, and NotHeld must be right at all of them.
func (g *group) droppable(o *Op) bool {
	places := g.mine(o)
	droppable := 0
	for _, i := range places {
		if g.keys[i].droppable(o) {
			droppable++
		}
	}
	if o.Outcome == TimedOut {
		shared := len(o.Keys()) - len(places)
		return droppable+shared > o.spares()
	}
	return droppable == len(places)
}

func (g *group) model(r *Rules) porcupine.Model {
	if len(g.keys) == 1 {
		return g.keys[0].model(r)
	}
	return porcupine.Model{
		Init: func() any { return make([]state, len(g.keys)) },
		Step: func(s, input, _ any) (bool, any) {
			next, ok := g.step(r, slices.Clone(s.([]state)), input.(*Op))
			return ok, next
		},
		Equal:             func(a, b any) bool { return slices.Equal(a.([]state), b.([]state)) },
		DescribeOperation: func(input, _ any) string { return input.(*Op).String() },
		DescribeState:     func(s any) string { return fmt.Sprintf("%+v", s) },
	}
}

// step is keyLog.step at one instant for all keys of o. It changes s.
func (g *group) step(r *Rules, s []state, o *Op) ([]state, bool) {
	places := g.mine(o)
	now := int64(0)
	for _, i := range places {
		now = max(now, s[i].now)
		if o.Outcome == Granted && s[i].held {
			now = max(now, g.keys[i].mayEnd(s[i]))
		}
	}
	all := true
	unavailable := len(o.Keys()) - len(places) // a shared key may always be
	for _, i := range places {
		before := s[i]
		s[i].now = now
		next, ok := g.keys[i].step(r, s[i], o)
		all = all && ok
		if s[i] = next; o.Outcome == TimedOut {
			s[i] = before
			if ok || g.keys[i].droppable(o) {
				unavailable++
			}
		}
	}
	if o.Outcome == TimedOut {
		return s, unavailable > o.spares()
	}
	return s, all
}
