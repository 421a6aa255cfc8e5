package core

import "ringo/api/errcode"

// ErrNoQuorum says that this node cannot confirm that its state is current.
var ErrNoQuorum = errcode.Unavailable.New("this node is cut off, or the cluster has no quorum", "")

// read is a ReadIndex call. It is complete when a lease request that was sent after the given time is granted.
type read struct {
	id    uint64
	after Time
}

// ReadIndex returns a request number. When Done reports that number, State has every change that was committed before
// the call.
//
// It needs no message of its own, and so works with a leader of any release: the leader grants a lease only after a
// round of Raft's ReadIndex, and the grant names the index.
func (c *Core) ReadIndex(now Time) (uint64, error) {
	c.now = now
	l := &c.lease
	if c.node == nil || c.leader == 0 || l.end != 0 && !c.Leased() {
		return 0, ErrNoQuorum
	}
	id := c.o.Rand.Uint64() | 1
	l.reads = append(l.reads, read{id, l.renewSent})
	l.renewForReads(c)
	c.advance()
	return id, nil
}

// renewForReads renews the lease early if a read waits. It does so only when the last grant is in use. So reads share
// requests, and a node that lags does not keep replacing a grant that it has yet to catch up with.
func (l *leaseState) renewForReads(c *Core) {
	if len(l.reads) > 0 && l.usedSent == l.renewSent && c.now > l.renewSent {
		l.sendRenew(c, c.Leader())
	}
}

// completeReads completes the reads that began before the time sent. The grant for the request of that time is now in
// use.
func (l *leaseState) completeReads(c *Core, sent Time) {
	l.usedSent = max(l.usedSent, sent)
	for len(l.reads) > 0 && l.reads[0].after < sent {
		c.out.Done = append(c.out.Done, Done{Request: l.reads[0].id})
		l.reads = l.reads[1:]
	}
	l.renewForReads(c)
}
