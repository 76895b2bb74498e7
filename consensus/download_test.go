package consensus_test

import (
	"fmt"
	"testing"

	. "ticketing/consensus"
)

// offered is a snapshot whose chunks have one byte each.
var offered = SnapshotMeta{Gen: 7, Slot: 100, LeaderBallot: theirs, Now: 9, Chunks: 8, Bytes: 8}

func (s *solo) offer(from NodeID, meta SnapshotMeta) {
	s.get(from, Message{Type: MsgSnapshotOffer, Meta: meta})
}

func (s *solo) chunk(from NodeID, meta SnapshotMeta, index uint32) {
	s.get(from, Message{Type: MsgChunk, Meta: meta, Index: index, Data: []byte{1}})
}

func (s *solo) download(meta SnapshotMeta) {
	s.offer(2, meta)
	for i := range meta.Chunks {
		s.chunk(2, meta, i)
	}
}

// snapshot has the member take a snapshot now.
func (s *solo) snapshot(size int) {
	s.RequestSnapshot()
	s.round()
	s.SnapshotChunk(make([]byte, size), true)
	s.round()
}

// expectRequests checks and forgets the requests for chunks, each as "member:index".
func (s *solo) expectRequests(want, what string) {
	s.t.Helper()
	var got []string
	for _, send := range s.take(MsgChunkRequest) {
		got = append(got, fmt.Sprint(send.To, ":", send.Message.Index))
	}
	s.require(fmt.Sprint(got) == want, fmt.Sprintf("%s: it asks for %v, want %s", what, got, want))
}

func TestADownloadKeepsAWindowOfChunksOnTheirWayOrUnsynced(t *testing.T) {
	s := newSolo(t, 3, Recovered{})
	s.offer(2, offered)
	s.offer(2, offered)
	s.expectRequests("[2:0 2:1 2:2 2:3]", "at first")
	other := offered
	other.Gen++
	s.chunk(3, offered, 0)
	s.chunk(2, other, 0)
	s.chunk(2, offered, 1)
	s.require(len(s.restores) == 0, "it takes a chunk that is not the next")
	s.hung = true
	s.chunk(2, offered, 0)
	s.chunk(2, offered, 1)
	s.expectRequests("[]", "while the disk hangs")
	s.hung = false
	s.round()
	s.expectRequests("[2:4 2:5]", "once it has synced")
	for i := range offered.Chunks {
		s.chunk(2, offered, i)
	}
	s.expectRequests("[2:6 2:7]", "at the end")
	want := State{Commit: 100, Heard: 100, Applied: 100, Last: 100, LeaderBallot: theirs, Now: 9}
	s.require(s.State() == want && !s.Downloading() && s.Probe().Snapshot().Gen == 1, "the snapshot is not installed")
}

func TestADownloadIsRetriedThenGivenUpAndResumedFromAnyMember(t *testing.T) {
	s := newSolo(t, 3, Recovered{})
	s.offer(2, offered)
	s.require(s.out.Wake == s.now+soloTimeout/2, "it does not wake to retry")
	s.pass(5)
	s.chunk(2, offered, 0)
	s.take(MsgChunkRequest)
	s.pass(soloTimeout/2 - 1)
	s.expectRequests("[]", "before half a timeout")
	s.pass(1)
	s.expectRequests("[2:1 2:2 2:3 2:4]", "after half a timeout")
	same := offered
	same.Gen++
	s.pass(soloTimeout/2 - 1)
	s.offer(3, same)
	s.expectRequests("[]", "on another member's offer")
	s.pass(1)
	s.require(!s.Downloading(), "it goes on after a timeout")
	s.offer(3, same)
	s.expectRequests("[3:1 3:2 3:3 3:4]", "on an offer of the same state")
	s.offer(2, offered)
	s.expectRequests("[]", "on another member's offer, again")
	newer := same
	newer.Slot++
	s.offer(3, newer)
	s.expectRequests("[3:0 3:1 3:2 3:3]", "on a newer offer of that member")
	s.chunk(3, newer, 0)
	s.require(s.restores[1].Meta.Gen == 2, "two snapshots share a generation")
}

func TestOnlyAMemberThatNeedsASnapshotDownloadsIt(t *testing.T) {
	s := newSolo(t, 3, logOf(offered.Slot))
	s.offer(2, offered)
	s.expectRequests("[]", "with all its entries")
	s = newSolo(t, 3, logOf(offered.Slot-1))
	s.offer(2, offered)
	s.require(s.Downloading(), "it lacks an entry")
	s.get(2, Message{Type: MsgAccept, Ballot: theirs, Slot: 99, Commit: 100, Entries: theirEntries(100, 100, 0)})
	s.require(!s.Downloading(), "it has got the entry meanwhile")
	s = newSolo(t, 3, Recovered{})
	s.offer(2, offered)
	s.win(3).take(MsgChunkRequest)
	s.offer(3, offered)
	s.require(!s.Downloading(), "it leads")
}

func TestACampaignEndsWhenItTurnsOutToNeedASnapshot(t *testing.T) {
	s := newSolo(t, 3, Recovered{})
	s.Probe().PreVote()
	s.get(2, Message{Type: MsgSnapshotOffer, Ballot: Ballot{Round: 1, Node: 1}})
	s.require(s.is(RoleCandidate), "an offer ends a pre-vote")
	s.Probe().Campaign()
	s.offer(2, SnapshotMeta{})
	s.require(s.is(RoleCandidate), "an offer that is no answer to the Prepare ends the campaign")
	s.get(2, Message{Type: MsgSnapshotOffer, Ballot: s.State().Ballot})
	s.require(s.is(RoleFollower), "it goes on after its Prepare was refused")
	s.Probe().Campaign()
	s.download(offered)
	s.require(s.is(RoleFollower), "it goes on although its log was replaced")
}

// The limit doubles with each download that the log has outgrown, and begins anew once the member has caught up.
func TestADownloadIsPacedWhileTheOthersCommit(t *testing.T) {
	const burst, perChunk = second / 100, second / 10
	s := newSolo(t, 3, Recovered{}, func(c *Config) { c.Limits.CatchUpRate = second / perChunk })
	meta := offered
	expectPause := func(want MonotonicTime, what string) {
		t.Helper()
		meta.Slot += 100
		s.hear(meta.Slot)
		s.take(MsgChunkRequest)
		s.offer(2, meta)
		// The requests go out one at a time, and do not wait for the answers.
		for i, pause := range []MonotonicTime{want - burst, want, want} {
			s.expectRequests(fmt.Sprintf("[2:%d]", i), what)
			s.require(s.out.Wake == s.now+pause, fmt.Sprintf("%s: it wakes in %d", what, s.out.Wake-s.now))
			s.pass(pause - 1)
			s.expectRequests("[]", what+", during a pause")
			s.pass(1)
		}
	}
	expectPause(perChunk+1, "the first download")
	expectPause(perChunk/2, "the second download")
	s.download(meta)
	s.hear(meta.Slot + FarBehind + 1)
	expectPause(perChunk/4, "the third download")
	s.download(meta)
	s.hear(meta.Slot + FarBehind)
	expectPause(perChunk+1, "the first after catching up")

	s = newSolo(t, 3, Recovered{}, func(c *Config) { c.Limits.CatchUpRate = 1 })
	s.hear(offered.Slot)
	s.pass(soloTimeout - 5)
	s.hear(offered.Slot)
	s.offer(2, offered)
	s.chunk(2, offered, 0)
	s.require(s.out.Wake == s.now+soloTimeout/4-burst, "a pause is so long that the download seems to have stalled")
	s.changesAfter(5, "the end of the limit, once nothing is chosen", s.sends(MsgChunkRequest))
}

func TestChunksThatCameWhileNothingWasChosenAreNotPaidForLater(t *testing.T) {
	s := newSolo(t, 3, Recovered{}, func(c *Config) { c.Limits.CatchUpRate = 1 })
	s.offer(2, offered)
	s.chunk(2, offered, 0)
	s.chunk(2, offered, 1)
	s.take(MsgChunkRequest)
	s.hear(offered.Slot)
	s.chunk(2, offered, 2)
	s.expectRequests("[2:6]", "once the others commit")
}

func TestAChunkIsReadOnceForEachRequestAndSentOnlyIfItIsCurrent(t *testing.T) {
	rec := compactedAt(10)
	s := newSolo(t, 3, rec, func(c *Config) { c.SnapshotBytes = 1 << 20 })
	request := func(from NodeID, index uint32) {
		s.get(from, Message{Type: MsgChunkRequest, Meta: *rec.Snapshot, Index: index})
	}
	sentAfterRead := func(index uint32, data []byte) int {
		s.ChunkRead(ChunkRead{Gen: 1, Index: index}, data)
		s.round()
		return len(s.take(MsgChunk))
	}
	request(2, 0)
	request(2, 0)
	request(3, 0)
	request(2, 1)
	s.require(len(s.reads) == 3, "a repeated request is read again")
	s.require(sentAfterRead(0, []byte{1}) == 2 && sentAfterRead(0, []byte{1}) == 0 && sentAfterRead(1, []byte{1}) == 1, "each request has one answer")
	request(2, 0)
	s.require(sentAfterRead(0, nil) == 0, "a dropped chunk is sent")
	request(2, 0)
	s.download(offered)
	s.require(sentAfterRead(0, []byte{1}) == 0, "a chunk of an old snapshot is sent")
	s.reads = nil
	request(2, 0)
	s.require(len(s.reads) == 0 && len(s.take(MsgSnapshotOffer)) == 1, "a request for an old snapshot is not answered with the new one")
}

func TestWhenASnapshotIsDue(t *testing.T) {
	const least, most = 3, 20 // entries
	for _, members := range []int{1, 3} {
		s := newSolo(t, members, Recovered{}, func(c *Config) { c.SnapshotBytes, c.Limits.LogBytes = least*EntryOverhead, most*EntryOverhead })
		if members > 1 {
			s.win(2).accepted(2, 1)
		}
		expectDue := func(want, thenWrite int, what string) {
			t.Helper()
			entries := 0
			for s.wanted = 0; s.wanted == 0 && entries < 100; entries++ {
				slot := s.Propose(nil)
				if s.round(); members > 1 {
					s.accepted(2, slot)
				}
			}
			s.require(entries == want, fmt.Sprintf("%d members, %s: due after %d entries, want %d", members, what, entries, want))
			s.SnapshotChunk(make([]byte, thenWrite*EntryOverhead), true)
			s.round()
		}
		expectDue(least-1, 0, "at first")
		expectDue(least, 2, "after a small one")
		expectDue(2*SnapshotGrowth, 10, "after a larger one")
		if members == 1 {
			expectDue(10*SnapshotGrowth, 0, "after a huge one")
			continue
		}
		expectDue(most, 0, "after a huge one")
		s.get(3, Message{Type: MsgChunkRequest, Meta: s.Probe().Snapshot()})
		s.passWith(2*soloTimeout-1, func() { s.answer(2, 0) })
		expectDue(most, 0, "during an upload")
		s.pass(1)
		expectDue(least, 0, "after it")
	}
}

func TestOneSnapshotIsStoredAtATime(t *testing.T) {
	s := newSolo(t, 3, logOf(2), func(c *Config) { c.SnapshotBytes = 3 * EntryOverhead })
	wants := func() bool {
		s.wanted = 0
		s.RequestSnapshot()
		s.round()
		return s.wanted > 0
	}
	grow := func() {
		next := s.State().Last + 1
		s.get(2, Message{Type: MsgAccept, Ballot: theirs, Slot: next - 1, Commit: next, Entries: theirEntries(next, next, 0)})
	}
	s.require(wants() && !wants(), "while one is taken")
	s.hung = true
	s.SnapshotChunk(make([]byte, MaxChunk), true)
	s.require(!wants(), "while one is synced")
	s.hung = false
	s.require(!wants(), "with nothing new")
	grow()
	s.require(s.wanted == 1, "a request is forgotten")
	grow()
	grow()
	s.offer(2, offered)
	s.chunk(2, offered, 0)
	s.require(!s.SnapshotReady(), "a download does not cancel it")
	s.download(offered)
	s.wanted = 0
	grow()
	grow()
	s.require(s.wanted == 0, "entries below a downloaded snapshot count for the next, or a request is served twice")
	newer := offered
	newer.Slot *= 2
	s.offer(2, newer)
	s.require(!wants(), "during a download")
}
