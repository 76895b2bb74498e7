package history

import "github.com/anishathalye/porcupine"

// Explanation is what the search says of a key, and what it would say if nothing
// were left out of it but what it can't explain: the caps, and what is nobody's
// grant that is known.
type Explanation struct{ Pruned, Whole porcupine.CheckResult }

// Explain searches both ways for each key.
func Explain(ops []Op, r Rules) (list []Explanation) {
	for _, k := range byKey(ops, &r) {
		var all []porcupine.Operation
		for _, o := range k.ops {
			if o.Outcome != Busy && (o.Outcome != TimedOut || !k.ghosts.overlap(o.Call, o.Return)) {
				all = append(all, operation(o))
			}
		}
		list = append(list, Explanation{porcupine.CheckOperationsTimeout(k.model(&r), k.searched(), r.Search), porcupine.CheckOperationsTimeout(k.model(&r), all, r.Search)})
	}
	return list
}
