package main

// headlines are the rows of README.md. They are few, so that a newcomer reads them all, and of one part, so that they
// share their rounds. The loads at which ticketd is slower belong here as much as the others.
var headlines = []matchup{
	{rivalsGo, membersOnDisk, goAlone, syncedReplicas},
	{rivalsGo, membersOnDisk, goSeparate, syncedReplicas},
	{rivalsGo, membersOnDisk, goSeparate, redislock},
	{rivalsGo, membersOnDisk, goMany, etcdMutex},
	{rivalsGo, membersInMemory, goAlone, memoryReplicas},
	{rivalsGo, membersInMemory, goMany, rueidis},
}

// headlineTable has the headlines that were measured. README.md names the dropped ones without their figures.
type headlineTable struct{ Shown, Dropped []rivalRow }

// Headlines drops a lead that the rounds do not bear out. A row in which ticketd is behind always stays, so that noise cannot hide a loss.
func (r *report) Headlines() (table headlineTable) {
	for _, row := range r.all.rivalRows(headlines) {
		if row.Inconclusive() && row.Ratio() >= 1 {
			table.Dropped = append(table.Dropped, row)
		} else {
			table.Shown = append(table.Shown, row)
		}
	}
	return table
}
