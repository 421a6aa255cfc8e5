package diskio

import "ringo/storage/block"

// QueryBytes is the most that a query returns.
const QueryBytes = 512

// query is the Completer of a request that Query has made.
type query struct {
	code uint8
	done chan struct{}
}

func (q *query) Complete(*block.Request, bool) { close(q.done) }

// Query sends a driver's own command that reads, between the requests of the disk. The ring gets it
// as a Command with code, which is not 0. What the device does not send is zero. A query that
// gets no answer costs one abort or reset, and is not sent again.
func (d *Disk) Query(code uint8) ([]byte, error) {
	data, done := make([]byte, QueryBytes), &query{code, make(chan struct{})}
	r := &block.Request{Op: block.Read, Length: QueryBytes, Pieces: [][]byte{data}, Done: done}
	d.c.observe()
	if !d.c.queues[0].beginQuery(d, r) {
		return nil, block.ErrGone
	}
	<-done.done
	return data, r.Err
}

// beginQuery reports false if the disk is gone.
func (q *queue) beginQuery(d *Disk, r *block.Request) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if d.closed.Load() || d.c.dead.Load() {
		return false
	}
	defer q.endSubmission()
	q.begin(d, r)
	return true
}

// queryCode is 0 unless the operation is a query.
func (o *operation) queryCode() uint8 {
	if q, ok := o.r.Done.(*query); ok {
		return q.code
	}
	return 0
}

// fillQuery makes the command of a query, and reports whether there was a page for it.
func (q *queue) fillQuery(id int, o *operation) bool {
	s := &q.slots[id]
	if q.bounced(s, o) == 0 {
		return false
	}
	data := q.bounce.Bytes[q.segments[0].Addr-q.bounce.Addr:][:QueryBytes]
	clear(data)
	q.cmd = Command{Query: o.queryCode(), Data: data, Unit: o.disk.Unit, Segments: q.segments}
	o.covered = true
	q.ring.Fill(id, &q.cmd)
	return true
}
