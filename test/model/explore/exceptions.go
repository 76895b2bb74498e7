package explore

// treatment is what digests and copies do with a field.
type treatment uint8

const (
	hashed  treatment = iota
	asSet             // a slice whose repeated elements count once
	ignored           // copied, but left out of the digest
	scratch           // left out of the digest, and its memory is not copied
)

// treatments names fields as package.Type.field.
type treatments map[string]treatment

// irrelevant lists the fields that are not simply hashed. Leaving one out here only costs time.
// A wrong entry makes the exploration take different states for one, and miss what follows.
var irrelevant = treatments{
	// The election jitter. Time stands still, so the timer never runs out.
	"consensus.Core.rng":     ignored,
	"consensus.timers.elect": ignored,

	// Each repeated Prepare adds the same promise again.
	"consensus.durabilityBarrier.held": asSet,

	// What the last round returned, kept only so that its memory can be used again.
	"consensus.Core.chosen":             scratch,
	"consensus.Core.sent":               scratch,
	"consensus.Core.restored":           scratch,
	"consensus.Core.asked":              scratch,
	"consensus.durabilityBarrier.given": scratch,
	"consensus.durabilityBarrier.free":  scratch,
	"logsim.Member.Out":                 scratch,

	// Statistics for other tests, which no check reads.
	"logsim.Member.Restored":    ignored,
	"logsim.Simulation.Refused": scratch,
	"logsim.Checker.Answered":   ignored,

	// The way back to the simulation, which is hashed already.
	"logsim.Member.Sim": ignored,
}

// irrelevantInEveryOrder lists more fields, for the explorations in which no time has ever passed
// and no hello arrives. They would multiply the states by ten and more.
var irrelevantInEveryOrder = treatments{
	// Compared with the time of a Nack, which is never earlier.
	"consensus.progress.rewound": ignored,
	// The log time that a new leader continues, which is always 0.
	"consensus.timers.leaderClock": ignored,
	// For rate limits and reports.
	"consensus.Core.cluster": ignored,
	// For judging hellos, and for rule 4 if a member lacks more entries than these logs have.
	"consensus.progress.durable": ignored,
	// They decide only when hellos are sent.
	"consensus.membership.repeated": ignored,
	"consensus.membership.repeatAt": ignored,
	// The hello that a message is sent under. It only has to name the processes, which stay the same.
	"logsim.Member.Hello": ignored,
	"logsim.Packet.As":    ignored,
}
