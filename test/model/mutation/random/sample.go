package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"

	"ticketing/test/model/mutation/random/chosen"
)

// drawSample returns the numbered mutants that o asks for, and how many there were to choose from.
func drawSample(tree string, o options) (sample []*mutant, population int, err error) {
	for _, dir := range o.Mutate {
		more, err := mutantsOfPackage(tree, dir)
		if err != nil {
			return nil, 0, err
		}
		sample = append(sample, more...)
	}
	population = len(sample)
	rand.New(rand.NewPCG(o.Seed, 0)).Shuffle(len(sample), func(i, j int) { sample[i], sample[j] = sample[j], sample[i] })
	if o.Only == "" {
		sample = sample[:min(o.Count, len(sample))]
	} else if sample, err = namedIn(o.Only, sample); err != nil {
		return nil, 0, err
	}
	switch {
	case len(sample) == 0:
		return nil, 0, errors.New("there are no mutants to try")
	case len(sample) >= chosen.Max:
		return nil, 0, fmt.Errorf("a sample must have fewer than %d mutants", chosen.Max)
	}
	number(sample)
	return sample, population, nil
}

// namedIn returns the mutants of a list of survivors.
func namedIn(list string, mutants []*mutant) ([]*mutant, error) {
	text, err := os.ReadFile(list)
	if err != nil {
		return nil, err
	}
	wanted := map[string]bool{}
	for line := range strings.Lines(string(text)) {
		name, _, _ := strings.Cut(line, "\t")
		if name = strings.TrimSpace(name); name != "" {
			wanted[name] = true
		}
	}
	mutants = slices.DeleteFunc(mutants, func(m *mutant) bool { return !wanted[m.String()] })
	for _, m := range mutants {
		delete(wanted, m.String())
	}
	for name := range wanted {
		return nil, fmt.Errorf("%s: there is no mutant %q; has its file changed?", list, name)
	}
	return mutants, nil
}
