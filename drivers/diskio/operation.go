package diskio

import "ringo/storage/block"

// operation is a request on its way through a queue. It becomes one command, or
// several where it is large or its pieces lie badly. Operations are used again.
type operation struct {
	r       *block.Request
	disk    *Disk
	at      uint64 // bytes that have a command
	cursor  cursor // the same place in the pieces
	left    int    // commands under way
	covered bool   // there is a command for all of it
	queued  bool   // in the queue's list of those that wait
	flush   bool   // what it has written is to be flushed, by the next command
	err     error
	back    uint32 // the watch's tick after that at which it was to be given back, or 0
	next    *operation
}

// begin makes an operation of a request and starts it, unless others wait. It gives
// false if the request is over already.
func (q *queue) begin(d *Disk, r *block.Request) bool {
	if r.Op == block.Flush && !d.info.Cache || r.Op != block.Flush && r.Length == 0 {
		return false
	}
	o := q.spare
	if o == nil {
		o = new(operation)
	} else {
		q.spare = o.next
	}
	o.r, o.disk, o.next = r, d, nil
	d.meters[q.index].Begin(r)
	if q.waiting != nil || q.paused || !q.issue(o) {
		q.wait(o)
	}
	return true
}

// wait adds an operation to those that wait: at the end, or with priority behind the others that
// have it.
func (q *queue) wait(o *operation) {
	at := q.last
	if o.r.Priority {
		for at = &q.waiting; *at != nil && (*at).r.Priority; {
			at = &(*at).next
		}
	}
	o.queued, o.next, *at = true, *at, o
	if o.next == nil {
		q.last = &o.next
	}
}

// startWaiting goes on with those who wait, and adds those that have failed
// meanwhile to the n requests that are done.
func (q *queue) startWaiting(done *[reapBatch]*block.Request, n int) int {
	for n < reapBatch && !q.paused && q.waiting != nil {
		o := q.waiting
		if o.err == nil && !q.issue(o) {
			break
		}
		q.dequeue()
		if r := q.ended(o); r != nil {
			done[n] = r
			n++
		}
	}
	return n
}

// dequeue takes out the first of those who wait.
func (q *queue) dequeue() {
	o := q.waiting
	if q.waiting = o.next; q.waiting == nil {
		q.last = &q.waiting
	}
	o.queued, o.next = false, nil
}

// issue makes commands until the whole operation has some, and says whether there
// were slots enough.
func (q *queue) issue(o *operation) bool {
	for !o.covered {
		if len(q.free) == 0 {
			return false
		}
		id := int(q.free[len(q.free)-1])
		q.filling = true
		filled := q.fill(id, o)
		q.filling = false
		if !filled {
			return false
		}
		q.free = q.free[:len(q.free)-1]
		q.slots[id].op = o
		o.left++
		q.send(id)
	}
	return true
}

// fill makes the next command of an operation.
func (q *queue) fill(id int, o *operation) bool {
	if o.queryCode() != 0 {
		return q.fillQuery(id, o)
	}
	r := o.r
	c := &q.cmd
	*c = Command{
		Op: r.Op, FUA: r.FUA && q.limits.knowsFUA(r.Op), Unmap: r.Unmap, Unit: o.disk.Unit, Shift: o.disk.shift,
		Offset: r.Offset + o.at, Length: r.Length - o.at,
	}
	switch {
	case r.Op == block.Flush || o.flush:
		*c = Command{Op: block.Flush, Unit: o.disk.Unit}
		o.covered = true
		q.ring.Fill(id, c)
		return true
	case r.Op <= block.Write:
		if c.Length = uint64(q.gather(id, o)); c.Length == 0 {
			return false
		}
		c.Segments = q.segments
	case r.Op == block.Discard:
		c.Length = min(c.Length, q.limits.Discard)
	case r.Op == block.WriteZeroes:
		c.Length = min(c.Length, q.limits.Zeroes)
	}
	o.at += c.Length
	q.ring.Fill(id, c)
	o.covered = o.at == r.Length // last, or a panic would let the earlier commands pass for the whole request
	return true
}

// knowsFUA says that an operation needs no flush after it to be stable.
func (l *Limits) knowsFUA(op block.Op) bool {
	switch op {
	case block.Write:
		return l.FUA
	case block.WriteZeroes:
		return l.ZeroesFUA
	}
	return true
}

// ended gives the request of an operation that is over, or nil.
func (q *queue) ended(o *operation) *block.Request {
	if o.left > 0 || o.queued || o.err == nil && !o.covered {
		return nil
	}
	if r := o.r; r.FUA && !o.flush && o.err == nil && o.disk.info.Cache && !q.limits.knowsFUA(r.Op) {
		o.flush, o.covered = true, false
		q.wait(o)
		return nil
	}
	r := o.r
	r.Err = o.err
	o.disk.meters[q.index].End(r, o.err)
	*o = operation{next: q.spare}
	q.spare = o
	return r
}
