package conntrack

// fairShare is how many entries a share can have whatever the others do.
func (t *Table) fairShare() int32 { return int32(t.Size() / 16) }

// exceeds reports whether a share is refused another connection. The last quarter of the table is kept for those that
// have no more than their fair share. Entries that can be evicted do not count, since they cost nobody a connection.
func (t *Table) exceeds(s Share) bool {
	size := t.Size()
	kept := int(t.lists[stream].length + t.lists[established].length)
	return kept >= size-size/4 && t.shares[s].kept > t.fairShare()
}

// floods reports whether a share has more than its fair share of connections that wait for an answer.
func (t *Table) floods(s Share) bool { return t.shares[s].pending > t.fairShare() }

// vacate returns a free entry for a share, and evicts one if necessary. It returns None if no entry may be evicted.
func (t *Table) vacate(s Share, now int32) ID {
	if id := t.lists[free].oldest; id != None {
		return id
	}
	from := t.stateToEvict()
	if from >= firstPending && t.floods(s) {
		t.passOverOthers(from, now)
	}
	id := t.lists[from].oldest
	if id != None {
		t.Remove(id)
	}
	return id
}

// stateToEvict chooses ended connections, or else the state that has the most evictable entries. So a flood displaces
// its own kind: SYNs cost no DNS query its answer, however fast they come.
func (t *Table) stateToEvict() state {
	for _, s := range [...]state{reset, closed} {
		if t.lists[s].length > 0 {
			return s
		}
	}
	longest := fragment
	for s := fragment + 1; s < firstKept; s++ {
		if t.lists[s].length > t.lists[longest].length {
			longest = s
		}
	}
	return longest
}

// maxPassedOver limits the latency that passOverOthers adds to a packet.
const maxPassedOver = 64

// passOverOthers moves the oldest entries of a state to its newest end, as long as they are of shares that do not flood.
func (t *Table) passOverOthers(s state, now int32) {
	for range maxPassedOver {
		id := t.lists[s].oldest
		if c := &t.conns[id]; t.floods(c.share) || c.expired(now) {
			return
		}
		t.unlink(id)
		t.push(id, s)
	}
}
