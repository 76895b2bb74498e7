package main

import "slices"

// rules are those of the contract, under their names in docs/CLIENTS.md.
var rules = []group{
	{"One call", oneCall},
	{"Valid by the clock", validByTheClock},
	{"No late start", noLateStart},
	{"Renewed to the end", renewedToTheEnd},
	{"Loss is an error", lossIsAnError},
	{"Done is done", doneIsDone},
	{"One deadline", oneDeadline},
	{"Nothing left behind", nothingLeftBehind},
	{"Check after a break", checkAfterABreak},
	{"Finds the cluster", findsTheCluster},
	{"Follows rotation", followsRotation},
	{"Names the holder", namesTheHolder},
	{"Cheap to hold", cheapToHold},
}

// recovery are the rules that keep a client from losing a lock without need.
var recovery = []group{
	{"Kept if it can be", keptIfItCanBe},
	{anyMemberServes, servedByAnyMember},
	{keepsItsPosition, keepingItsPosition},
	{noticesACut, noticingACut},
	{"Silence is noticed", silenceIsNoticed},
	{"Released in the end", releasedInTheEnd},
	{"No stampede", noStampede},
	{"Idle is free", idleIsFree},
	{"Survives its host", survivesItsHost},
	{"Never silent", neverSilent},
	{namesTheCause, namingTheCause},
	{noSilentChange, changingNothingInSilence},
}

// everydayCalls are the rules that let code move over from another lock, in any of the languages.
var everydayCalls = []group{
	{"Any name", anyName},
	{"A handle", slices.Concat(fixedLeases, aHandle)},
	{"By token", byToken},
	{"Who holds it", whoHoldsIt},
	{"Not behind itself", notBehindItself},
	{"Time to stop", timeToStop},
	{"Fails fast", failsFast},
	{"Named by default", namedByDefault},
	{"Observable", observable},
}

// features are what every client offers.
var features = []group{
	{"Wait", waiting},
	{"Lease", leases},
	{limitedDefault, limitedDefaults},
	{"Try once", tryingOnce},
	{"Note", notes},
	{"Limit and place", limitAndPlace},
	{"Shared", sharedLocks},
	{"Key sets", keySets},
	{"Pools", pools},
	{"Holder IDs", holderIDs},
	{"Release later", releasingLater},
	{limitOnLeases, limitedLeases},
	{"Environment", environment},
	{"Secrets folder", secretsFolder},
	{"TLS", certificates},
}

// jobRules are the rules of pools and holder IDs.
var jobRules = []group{
	{"A receipt is true", aReceiptIsTrue},
	{"Undone without harm", undoneWithoutHarm},
	{noSilentLeftover, leavingNothingInSilence},
	{noSilentTypo, warningOfTypos},
	{"No late release", noLateRelease},
	{"Superseded is final", supersededIsFinal},
	{"Bad input takes nothing", badInputTakesNothing},
	{"No restart", noRestart},
}

type group struct {
	name      string
	scenarios []scenario
}

// scenario is one story that every client must get through.
type scenario struct {
	group string // the rule or feature
	name  string
	needs []ability
	only  topology // empty if it fits both
	since int      // the version of the adapters that brought it, if its rule is older and earlier clients would fail it
	play  func(*scene)
}

// ability is something that a client may lack by its nature. README.md lists them.
type ability string

const (
	lockProtocol       ability = "lock_protocol"
	canCancel          ability = "cancel"
	canInterrupt       ability = "interrupt"
	canCheckAfterPause ability = "check_after_pause"
	canBlock           ability = "block"
	canBlockLog        ability = "block_log"
	canHoldMany        ability = "hold_many"
	canReleaseLater    ability = "release_later"
	canExit            ability = "exit"
	canThrottle        ability = "throttle"
	hasDefaultLog      ability = "default_log"
	knowsCaller        ability = "know_caller"
	canUseOldestServer ability = "oldest_server"
	canReportBoth      ability = "both_errors"
	livesLong          ability = "long_life"
	keepsAllMembers    ability = "all_members"
	hasNote            ability = "note"
	hasLimit           ability = "limit"
	hasShared          ability = "shared"
	hasKeySets         ability = "key_sets"
	hasPools           ability = "pools"
	hasHolderIDs       ability = "holder_ids"
	hasAtLeast         ability = "at_least"
	hasTLS             ability = "tls"
	canRefuseAtLeast   ability = "refuse_at_least"
)

func needs(abilities ...ability) []ability { return abilities }

// allScenarios begins with those that wait longest, so that the others run meanwhile.
func allScenarios() (all []scenario) {
	for _, g := range slices.Concat(recovery, everydayCalls, jobRules, rules, features) {
		for _, s := range g.scenarios {
			s.group = g.name
			all = append(all, s)
		}
	}
	return all
}

func (s scenario) String() string { return s.group + "/" + s.name }

// excuses returns the keys under which an adapter can declare that the scenario does not apply.
func (s scenario) excuses() []string {
	keys := []string{s.String(), s.group}
	for _, a := range s.needs {
		keys = append(keys, string(a))
	}
	return keys
}

func (s scenario) isOf(groups []group) bool {
	return slices.ContainsFunc(groups, func(g group) bool { return g.name == s.group })
}

// version returns the oldest version of the adapters' commands that has all that the scenario needs.
func (s scenario) version() int {
	switch {
	case s.since != 0:
		return s.since
	case s.group == keepsItsPosition, s.group == noticesACut:
		return 9
	case s.group == anyMemberServes:
		return 8
	case s.group == noSilentLeftover, s.group == noSilentTypo:
		return 7
	case slices.Contains(s.needs, hasPools), slices.Contains(s.needs, hasHolderIDs):
		return 6
	case s.group == namesTheCause, s.group == noSilentChange:
		return 5
	case s.group == limitedDefault:
		return 4
	case slices.Contains(s.needs, canThrottle), slices.Contains(s.needs, keepsAllMembers), s.group == limitOnLeases:
		return 3
	case s.isOf(everydayCalls), slices.Contains(s.needs, canExit), slices.Contains(s.needs, hasDefaultLog):
		return 2
	}
	return 0
}

func (s scenario) topologies(both bool) []topology {
	switch {
	case s.only != "":
		return []topology{s.only}
	case both:
		return []topology{standalone, threeNodes}
	}
	return []topology{standalone}
}
