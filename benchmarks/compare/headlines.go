package main

import "slices"

// headline selects a line of the recommended setup for README.md.
type headline struct {
	load  load
	rival rival
}

// headlines are few, so that a newcomer reads them all. The single caller comes first, because most applications are one.
// The loads at which ticketd is slower belong here as much as the others.
var headlines = []headline{
	{goAlone, redislock},
	{goMany, redislock},
	{goSeparate, redislock},
	{javaOneKey, redisson},
	{goPlain, etcdMutex},
	{javaMany, curator},
}

// Headlines returns those of the headlines that were measured.
func (r *report) Headlines() (lines []recommendedLine) {
	for _, h := range headlines {
		i := slices.IndexFunc(r.Recommended, func(l recommendedLine) bool {
			return l.Ours.Load == h.load.name && l.Rival == h.rival.title
		})
		if i >= 0 {
			lines = append(lines, r.Recommended[i])
		}
	}
	return lines
}

// InMemoryLike returns the line of the cluster in memory that has the same load and rival, or nil.
func (r *report) InMemoryLike(onDisk recommendedLine) *recommendedLine {
	for _, l := range r.OrdinaryInMemory {
		if l.Ours.Load == onDisk.Ours.Load && l.Rival == onDisk.Rival {
			return &l
		}
	}
	return nil
}
