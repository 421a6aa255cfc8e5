package virtio

import (
	"encoding/binary"
	"fmt"

	"ringo/memory"
)

// Pop takes the next chain; nil if there is none, and then the queue is served
// again when there is. The caller is between Begin and End.
func (q *Queue) Pop() *Chain {
	if q.spent() {
		q.over = true
		return nil
	}
	if q.loan.Owes() && !q.afford() {
		return nil
	}
	if len(q.again) > 0 {
		return q.popAgain()
	}
	if q.drained || !q.device.running.Load() {
		return nil
	}
	c := q.chain()
	ok, err := q.take(c)
	c.chargeLists()
	q.turn -= c.work()
	if err == nil && ok && q.busy.Add(1)+q.waiting.Load() > int32(q.regs.size) {
		q.busy.Add(-1)
		err = errMany
	}
	if err != nil {
		q.device.fail(fmt.Errorf("queue %d: %w", q.Index, err))
	}
	if err != nil || !ok {
		c.next, q.spare = q.spare, c
		return nil
	}
	return c
}

// work is what popping the chain costs of a turn.
func (c *Chain) work() int { return 1 + (len(c.Out)+len(c.In))>>1 }

// popAgain takes a chain that was popped before. In the guest's own turn it costs little, so
// that a frame which needs all chains of the queue fits into one.
func (q *Queue) popAgain() *Chain {
	last := len(q.again) - 1
	c := q.again[last]
	if n := q.device.kind.Head; c.Head == nil && n != 0 { // it was restored
		if err := q.takeHead(&fetcher{q: q}, c, n); err == ErrLater {
			c.Head, q.over = nil, true
			return nil
		} else if err != nil {
			q.device.fail(fmt.Errorf("queue %d: %w", q.Index, err))
			return nil
		}
	}
	if q.foreign {
		q.turn -= c.work()
	} else {
		q.turn--
	}
	q.again = q.again[:last]
	q.busy.Add(1)
	q.waiting.Add(-1)
	return c
}

// Unpop puts back chains that were popped last, in that order, to be popped
// again first. The caller is between Begin and End.
func (q *Queue) Unpop(list []*Chain) {
	for i := len(list); i > 0; i-- {
		q.again = append(q.again, list[i-1])
		q.waiting.Add(1)
		q.release(1)
	}
}

// chain is an empty Chain.
func (q *Queue) chain() *Chain {
	if q.spare == nil {
		q.mu.Lock()
		q.spare, q.freed = q.freed, nil
		q.mu.Unlock()
	}
	c := q.spare
	if c == nil {
		return &Chain{queue: q}
	}
	q.spare, c.next = c.next, nil
	c.Out, c.In, c.Progress = c.Out[:0], c.In[:0], 0
	return c
}

// take fills in c. All that it copies is mostly present, and then copied in one
// Section.
func (q *Queue) take(c *Chain) (bool, error) {
	section, open := q.in.TryOpen()
	if !open {
		if q.foreign {
			q.over = true
			return false, nil
		}
		var err error
		if section, err = q.in.Open(); err != nil {
			return false, err
		}
	}
	f := fetcher{q: q, section: section, inside: true}
	indirect, ok, err := q.ring.take(q.in, c)
	if !ok && err == nil && q.ring.arm(q.in) {
		indirect, ok, err = q.ring.take(q.in, c)
		q.over = q.over || !ok // the driver has taken back what it offered
	}
	// A look ahead while the ring is open saves the Pop that would find it empty.
	drained := ok && !q.ring.arm(q.in)
	if err == nil && indirect.flags != 0 {
		err = q.takeTable(&f, c, &indirect)
	}
	if n := q.device.kind.Head; err == nil && ok && n != 0 {
		err = q.takeHead(&f, c, n)
	}
	f.leave()
	if err != nil && err == ErrLater {
		q.ring.untake(c)
		q.over = true
		return false, nil
	}
	q.drained = drained
	return ok, err
}

// fetcher copies guest memory: in the Section that it begins in as long as that
// needs no waiting, and without one from then on.
type fetcher struct {
	q       *Queue
	section memory.Section
	inside  bool
}

func (f *fetcher) leave() {
	if f.inside {
		f.q.device.host.Memory.Leave(f.section)
		f.inside = false
	}
}

// peek gives guest memory where it is, until leave. If that is nil, it has left.
func (f *fetcher) peek(a memory.GPA, n uint64) []byte {
	if f.inside {
		if b := f.q.near.Peek(a, n); b != nil {
			return b
		}
		f.leave()
	}
	return nil
}

func (f *fetcher) fetch(p []byte, a memory.GPA) error {
	if b := f.peek(a, uint64(len(p))); b != nil {
		copy(p, b)
		return nil
	}
	return f.q.read(p, a, f.q.foreign)
}

// takeHead copies the first n bytes of a chain, which mostly are in one buffer.
func (q *Queue) takeHead(f *fetcher, c *Chain, n int) error {
	if c.Head == nil {
		c.Head = make([]byte, n)
	}
	if len(c.Out) != 0 && c.Out[0].Len >= uint64(n) {
		c.Head = c.Head[:n]
		return f.fetch(c.Head, c.Out[0].GPA)
	}
	if len(c.Out) == 0 { // a buffer to receive into
		c.Head = c.Head[:0]
		return nil
	}
	f.leave()
	c.Head = c.Head[:min(uint64(n), Len(c.Out))]
	return c.read(c.Head, 0, q.foreign)
}

// takeTable adds the descriptors of an indirect table, which the driver may change meanwhile:
// each field is loaded once, and checked afterwards.
func (q *Queue) takeTable(f *fetcher, c *Chain, table *descriptor) error {
	n := table.len / 16
	if table.len%16 != 0 || n == 0 || int(n) > q.device.kind.Chain {
		return errIndirect
	}
	p := f.peek(memory.GPA(table.addr), uint64(table.len))
	if p == nil {
		if len(q.table) < int(table.len) {
			q.table = make([]byte, table.len)
		}
		p = q.table[:table.len]
		if err := q.read(p, memory.GPA(table.addr), q.foreign); err != nil {
			return err
		}
	}
	if _, inOrder := q.ring.(*packed); inOrder {
		return c.addInOrder(p)
	}
	return c.addLinked(p)
}

// addInOrder adds the descriptors of a packed queue's table. It is add in a loop,
// for most requests come this way.
func (c *Chain) addInOrder(p []byte) error {
	if len(c.Out)+len(c.In)+len(p)/16 > c.queue.device.kind.Chain {
		return errLong
	}
	for i := 0; i+16 <= len(p); i += 16 {
		d := (*[16]byte)(p[i : i+16])
		half := binary.LittleEndian.Uint64(d[8:])
		b := Buffer{memory.GPA(binary.LittleEndian.Uint64(d[:])), uint64(uint32(half))}
		switch half >> 48 & (descWrite | descIndirect) {
		case 0:
			if len(c.In) != 0 {
				return errOrder
			}
			c.Out = append(c.Out, b)
		case descWrite:
			c.In = append(c.In, b)
		default:
			return errIndirect
		}
	}
	return nil
}

// addLinked adds those of a split queue's table, which say which one is next.
func (c *Chain) addLinked(p []byte) error {
	n := len(p) / 16
	for i, left := 0, n; left != 0 && i < n; left-- {
		half := binary.LittleEndian.Uint64(p[16*i+8:])
		err := c.add(binary.LittleEndian.Uint64(p[16*i:]), uint32(half), uint16(half>>32))
		if err != nil || half>>32&descNext == 0 {
			return err
		}
		i = int(half >> 48)
	}
	return errIndex
}
