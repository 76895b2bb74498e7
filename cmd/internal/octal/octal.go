// Package octal finds the numbers that kong has read as octal because of a leading zero,
// such as 010 for 8. The last release reads them like that, so we can only warn.
package octal

import (
	"errors"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"

	"github.com/alecthomas/kong"
)

// Number is a value of the command line or the environment that was read as octal.
type Number struct {
	Setting string // such as --limit, TICKET_LIMIT or <token>
	Written string
	Value   any
}

// form leaves out the numbers below 8, which are the same in decimal.
var form = regexp.MustCompile(`^\+?0[0_]*[1-7][0-7_]+$`)

// sightings keeps the text of octal numbers, which kong does not.
type sightings map[*kong.Value][]Number

// Option prepares a parser for Numbers.
func Option() kong.Option {
	return kong.OptionFunc(func(k *kong.Kong) error {
		seen := sightings{}
		err := kong.Bind(seen).Apply(k)
		for kind := reflect.Int; kind <= reflect.Uint64; kind++ {
			err = errors.Join(err, kong.KindMapper(kind, kong.MapperFunc(seen.decode)).Apply(k))
		}
		return err
	})
}

var defaultMappers = kong.NewRegistry().RegisterDefaults()

func (s sightings) decode(ctx *kong.DecodeContext, target reflect.Value) error {
	written := ctx.Scan.Peek().String()
	err := defaultMappers.ForValue(target).Decode(ctx, target)
	if err == nil && form.MatchString(written) {
		s[ctx.Value] = append(s[ctx.Value], Number{Written: written, Value: target.Interface()})
	}
	return err
}

// Numbers returns the octal numbers that are in effect: not those of other commands, nor
// those that a flag has overridden. The parser must have had Option.
func Numbers(parsed *kong.Context) (numbers []Number) {
	var seen sightings
	if _, err := parsed.Call(func(s sightings) { seen = s }); err != nil {
		panic(fmt.Sprintf("BUG: the parser lacks octal.Option: %v", err))
	}
	var values []*kong.Value
	for _, flag := range parsed.Flags() {
		values = append(values, flag.Value)
	}
	if command := parsed.Selected(); command != nil {
		values = append(values, command.Positional...)
	}
	for _, v := range values {
		inEffect := func(n Number) bool { return reflect.Indirect(v.Target).Interface() == n.Value }
		if i := slices.IndexFunc(seen[v], inEffect); i >= 0 {
			if n := seen[v][i]; n.findSetting(parsed, v) {
				numbers = append(numbers, n)
			}
		}
	}
	return numbers
}

// findSetting reports false if n comes from a variable, and a flag gives the same value in decimal.
func (n *Number) findSetting(parsed *kong.Context, v *kong.Value) bool {
	if v.Flag == nil {
		n.Setting = "<" + v.Name + ">"
		return true
	}
	variable := slices.IndexFunc(v.Flag.Envs, func(name string) bool { return os.Getenv(name) == n.Written })
	if variable < 0 {
		n.Setting = "--" + v.Name
		return true
	}
	n.Setting = v.Flag.Envs[variable]
	return !slices.ContainsFunc(parsed.Path, func(p *kong.Path) bool { return p.Flag == v.Flag })
}
