package jepsen

import (
	"errors"
	"fmt"
)

// What a kind of fault may require of the way of running.
const (
	NeedNodes      = "nodes" // the harness starts the servers itself
	NeedProxies    = "proxies"
	NeedDisks      = "disks"
	NeedWallClock  = "wall-clock" // permission to set it
	NeedOldProgram = "old-program"
	NeedScript     = "script"
	NeedClocks     = "clocks"
)

// needs says which fault works in which way of running. A test compares it with the
// table in jepsen/README.md.
var needs = map[Kind][]string{
	KindKill:        {NeedNodes},
	KindKillAll:     {NeedNodes},
	KindPause:       {NeedNodes},
	KindPartition:   {NeedNodes},
	KindPower:       {NeedNodes, NeedDisks},
	KindDiskFull:    {NeedNodes, NeedDisks},
	KindDiskFreeze:  {NeedNodes, NeedDisks},
	KindWipe:        {NeedNodes},
	KindCorrupt:     {NeedNodes},
	KindCopy:        {NeedNodes},
	KindRevert:      {NeedNodes},
	KindClock:       {NeedNodes, NeedClocks},
	KindClient:      {},
	KindClientPause: {},
	KindSlowLinks:   {NeedNodes, NeedProxies},
	KindResetLinks:  {NeedNodes, NeedProxies},
	KindSilentHop:   {NeedNodes, NeedProxies},
	KindUpgrade:     {NeedNodes, NeedOldProgram},
	KindScript:      {NeedScript},
	KindWallClock:   {NeedNodes, NeedWallClock},
}

// Missing names the first unmet need of each kind. missing describes what a need
// lacks, or returns "" if it is met.
func Missing(kinds []Kind, missing func(need string) string) error {
	var errs []error
	for _, k := range kinds {
		for _, need := range needs[k] {
			if lack := missing(need); lack != "" {
				errs = append(errs, fmt.Errorf("the fault %s requires %s", k, lack))
				break
			}
		}
	}
	return errors.Join(errs...)
}
