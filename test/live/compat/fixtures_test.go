//go:build compat

package compat

import (
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"ticketing/test/kit/require"
)

var record = flag.Bool("record", false, "record the fixtures that are missing, each from its release")

// observer runs the programs of a version and notes what they do.
type observer func(t *testing.T, v version, f *facts)

// fixture is an observer, and the releases whose behaviour it has recorded.
type fixture struct {
	observe observer
	of      []version
}

var fixtures = map[string]fixture{
	"api":          {observeAPI, releases(rules2)},
	"flags":        {observeFlags, releases(rules2)},
	"commands":     {observeCommands, releases(rules2)},
	"ticketjepsen": {observeTicketjepsen, releases(rules2)},
	"simulator":    {observeSimulator, releases(rules2)},
	"http":         {observeHTTP, releases(rules2)},
	"metrics":      {observeMetrics, releases(rules2)},
	"log":          {observeLog, releases(rules2)},
	"protocol2":    {observeProtocol2, releases(rules2)},
	"protocol3":    {observeProtocol3, releases(rules2)},
	"cluster":      {observeCluster, releases(rules2)},

	// What came with rules 3.
	"python":             {observePython, releases(rules3)},
	"commands-sharing":   {observeSharingCommands, releases(rules3)},
	"http-calls":         {observeLockCalls, releases(rules3)},
	"http-inspect":       {observeInspection, releases(rules3)},
	"http-rights":        {observeRights, releases(rules3)},
	"protocol2-extended": {observeExtendedRequests, releases(rules3)},

	// What came with release 1.2.0.
	"npm":                {observeNPM, releases(rules4)},
	"java":               {observeJava, releases(rules4)},
	"python-rules4":      {observePythonRules4, releases(rules4)},
	"protocol2-detailed": {observeDetailedRequests, releases(rules4)},
	"calls-rules4":       {observeRules4Calls, releases(rules4)},
	"membership":         {observeMembership, releases(rules4)},
	"certs":              {observeCerts, releases(rules4)},

	// What came with release 1.3.0.
	"spring":            {observeSpringStarter, since(release130)},
	"python-fences":     {observePythonFences, since(release130)},
	"protocol2-inspect": {observeInspectRequests, since(release130)},
	"names-and-usage":   {observeNamesAndUsage, since(release130)},

	// What came with release 1.4.0.
	"max-lease":         {observeMaxLease, since(release140)},
	"python-max-lease":  {observePythonMaxLease, since(release140)},
	"protocol2-reserve": {observeReserve, since(release140)},
	"ticketd-check":     {observeCheck, since(release140)},
	"stale-store":       {observeStaleStore, since(release140)},
	"memory":            {observeClusterInMemory, since(release140)},

	// What came with release 1.5.0.
	"inspect-and-reserved": {observeInspectAndReserved, since(release150)},
	"waiting-period":       {observeWaitingPeriod, since(release150)},
	"default-lease":        {observeDefaultLease, since(release150)},

	// What came with release 1.6.0.
	"protocol2-jobs": {observeJobRequests, releases(rules5)},
	"http-jobs":      {observeJobCalls, releases(rules5)},
	"commands-jobs":  {observeJobCommands, releases(rules5)},
	"python-jobs":    {observePythonJobs, releases(rules5)},
	"staying-store":  {observeStayingStore, since(release160)},

	// What came with release 1.7.0.
	"pool-files":          {observePoolFiles, since(release170)},
	"pool-listings":       {observePoolListings, since(release170)},
	"leftovers":           {observeLeftovers, since(release170)},
	"stranded-hosts":      {observeStrandedHosts, since(release170)},
	"days":                {observeDays, since(release170)},
	"ticketjepsen-phases": {observeJudgedPhases, since(release170)},

	// What came with release 1.8.0.
	"protocol2-stamps":    {observeStamps, releases(rules6)},
	"relays":              {observeRelays, since(release180)},
	"missing-checks":      {observeMissingChecks, since(release180)},
	"ticketjepsen-relays": {observeJudgedRelays, since(release180)},

	// The log is one that release 1.5.0 has written.
	"histogram-log": {observeHistogramLog, since(release150)},

	// The facts of a store are those of one archive, so each has one release.
	"store-standalone":        {rules2Stores.observeStandalone, []version{rules2Stores.release}},
	"store-members":           {rules2Stores.observeMembers, []version{rules2Stores.release}},
	"store-rules3-standalone": {rules3Stores.observeStandalone, []version{rules3Stores.release}},
	"store-rules3-members":    {rules3Stores.observeMembers, []version{rules3Stores.release}},
	"store-rules4-standalone": {rules4Stores.observeStandalone, []version{rules4Stores.release}},
	"store-rules4-members":    {rules4Stores.observeMembers, []version{rules4Stores.release}},
	"store-rules4-joined":     {rules4Stores.observeJoined, []version{rules4Stores.release}},
	"store-rules5-standalone": {rules5Stores.observeStandalone, []version{rules5Stores.release}},
	"store-rules5-joined":     {rules5Stores.observeJoined, []version{rules5Stores.release}},
	"store-rules6-standalone": {rules6Stores.observeStandalone, []version{rules6Stores.release}},
	"store-rules6-joined":     {rules6Stores.observeJoined, []version{rules6Stores.release}},
}

const exceptionsFile = "testdata/exceptions.txt"

// testdata returns the path of a file that was recorded from the release v.
func (v version) testdata(name string) string {
	if v == release100 {
		return filepath.Join("testdata", name)
	}
	return filepath.Join("testdata", v.Name, name)
}

func TestFixtures(t *testing.T) {
	t.Parallel()
	for name, fixture := range fixtures {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if *record {
				fixture.recordMissing(t, name)
			} else {
				fixture.check(t, name)
			}
		})
	}
}

// recordedFacts returns all that the named fixture's files have for the given releases.
func recordedFacts(t *testing.T, name string, of []version) (recorded facts) {
	for _, release := range of {
		recorded = append(recorded, readLines(t, release.testdata(name+".txt"))...)
	}
	return recorded
}

// recordMissing never replaces a file, so that a promise can't be lost by recording again.
// It writes a file even if a release has nothing new, so that a missing file is always an error.
func (x fixture) recordMissing(t *testing.T, name string) {
	for i, release := range x.of {
		file := release.testdata(name + ".txt")
		if _, err := os.Stat(file); err == nil {
			continue
		}
		t.Run(release.Name, func(t *testing.T) {
			require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o755))
			var observed facts
			x.observe(t, release, &observed)
			header := "# Recorded from commit " + release.Commit[:7] + ", without the facts of older releases. Do not edit: see test/live/compat/doc.go."
			lines := append(facts{header}, observed.without(recordedFacts(t, name, x.of[:i]))...)
			require.NoError(t, os.WriteFile(file, []byte(strings.Join(lines, "\n")+"\n"), 0o644))
		})
	}
}

// check observes today's programs once for all releases.
func (x fixture) check(t *testing.T, name string) {
	var observed facts
	if !t.Run("observe", func(t *testing.T) { x.observe(t, today, &observed) }) {
		return
	}
	var problems []string
	for _, release := range x.of {
		for _, problem := range compare(readLines(t, release.testdata(name+".txt")), observed, readExceptions(t)) {
			problems = append(problems, release.Name+": "+problem)
		}
	}
	if problems != nil {
		t.Errorf("today's programs differ from a release; a deliberate change belongs in %s and the changelog:\n%s",
			exceptionsFile, strings.Join(problems, "\n"))
	}
}

func readExceptions(t *testing.T) map[string]string {
	exceptions := map[string]string{}
	for _, line := range readLines(t, exceptionsFile) {
		fact, value, ok := strings.Cut(line, " | now ")
		if !ok {
			t.Fatalf("exception %q: want RECORDED LINE | now VALUE", line)
		}
		exceptions[fact] = value
	}
	return exceptions
}

func TestExceptionsNameRecordedFacts(t *testing.T) {
	var recorded facts
	for name, fixture := range fixtures {
		recorded = append(recorded, recordedFacts(t, name, fixture.of)...)
	}
	for fact := range readExceptions(t) {
		if !slices.Contains(recorded, fact) {
			t.Errorf("stale exception, no fixture has this line: %s", fact)
		}
	}
}
