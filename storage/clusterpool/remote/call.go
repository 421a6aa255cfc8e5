package remote

import "ringo/storage/block"

// call is a request that is sent in parts.
type call struct {
	request *block.Request
	sent    uint64 // bytes
	begun   bool
	left    int // parts in flight, and one more until all are sent
	err     error
	next    *call // in its callQueue
}

// part is a frame in flight.
type part struct {
	call         *call
	from, length uint64 // within the request
}

// callQueue is a FIFO list. A call is in at most one.
type callQueue struct{ first, last *call }

func (q *callQueue) push(k *call) {
	if q.first == nil {
		q.first = k
	} else {
		q.last.next = k
	}
	q.last = k
}

// pop removes the first call of a queue that is not empty.
func (q *callQueue) pop() *call {
	k := q.first
	q.first, k.next = k.next, nil
	return k
}

func (q *callQueue) popOrNew() *call {
	if q.first == nil {
		return new(call)
	}
	return q.pop()
}
