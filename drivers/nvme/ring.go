package nvme

import (
	"fmt"

	"ringo/drivers/diskio"
	"ringo/drivers/dma"
	"ringo/storage/block"
)

// A ring is a submission queue with the completion queue of the same number. Each
// slot has a command and a list of PRP entries of its own.
const (
	queueEntries = 128 // one more than slots, as a full queue would look empty
	listEntries  = 128 // pages of a transfer
	listBytes    = listEntries * 8
	pageBytes    = 4096

	// Layout of a ring's memory.
	cqAt     = queueEntries * 64
	listsAt  = cqAt + pageBytes
	zerosAt  = listsAt + queueEntries*listBytes // a page that stays empty
	allBytes = zerosAt + pageBytes
)

type ring struct {
	c      *Controller
	number uint32
	block  dma.Block // all that the device sees
	sq     []command
	cq     []completion
	lists  []uint64
	cmds   [queueEntries - 1]command

	tail, rung uint32 // of sq: the next entry to write, and what the device knows
	head, seen uint32 // of cq: the next entry to read, and what the device knows
	phase      uint32 // phaseBit where an entry is new
}

var _ diskio.Ring = (*ring)(nil)

func (c *Controller) newRing(number uint32) (*ring, error) {
	b, err := c.mem.Alloc(allBytes, 0)
	if err != nil {
		return nil, fmt.Errorf("queue %d: %w", number, err)
	}
	q := &ring{c: c, number: number, block: b}
	q.sq = dma.View[command](b.Bytes[:cqAt])
	q.cq = dma.View[completion](b.Bytes[cqAt : cqAt+queueEntries*16])
	q.lists = dma.View[uint64](b.Bytes[listsAt:zerosAt])
	q.Clear()
	return q, nil
}

// Clear implements diskio.Ring.
func (q *ring) Clear() {
	clear(q.block.Bytes[:listsAt])
	q.tail = 0
	q.rung = 0
	q.head = 0
	q.seen = 0
	q.phase = phaseBit
}

// Send implements diskio.Ring.
func (q *ring) Send(slot int) { q.put(&q.cmds[slot], uint32(slot)) }

// put writes a command into the queue.
func (q *ring) put(c *command, id uint32) {
	c.op = c.op&0xffff | id<<16
	q.sq[q.tail%queueEntries] = *c
	q.tail = (q.tail + 1) % queueEntries
}

// Tell implements diskio.Ring. The doorbells of a queue are neighbours.
func (q *ring) Tell() {
	at := regDoorbell + (2*q.number)<<q.c.stride
	if q.rung != q.tail {
		q.rung = q.tail
		q.c.regs.Store32(at, q.tail)
	}
	if q.seen != q.head {
		q.seen = q.head
		q.c.regs.Store32(at+1<<q.c.stride, q.head)
	}
}

// Next implements diskio.Ring.
func (q *ring) Next() (slot int, err error, ok bool) {
	id, st, _, ok := q.take()
	return int(id), st.err(), ok
}

// take reads the next completion.
func (q *ring) take() (id uint16, st status, result uint32, ok bool) {
	e := &q.cq[q.head%queueEntries]
	v := e.id.Load()
	if v&phaseBit != q.phase {
		return 0, 0, 0, false
	}
	if q.head = (q.head + 1) % queueEntries; q.head == 0 {
		q.phase ^= phaseBit
	}
	return uint16(v), status(v >> 17), e.result, true
}

// Fill implements diskio.Ring.
func (q *ring) Fill(slot int, c *diskio.Command) {
	shift := c.Shift
	cmd := &q.cmds[slot]
	*cmd = command{namespace: c.Unit}
	first := c.Offset >> shift
	switch c.Op {
	case block.Flush:
		cmd.op = cmdFlush
		return
	case block.Discard:
		cmd.op = cmdDataset
		cmd.dword[1] = datasetDiscard
		list, at := q.list(slot)
		list[0], list[1] = c.Length>>shift<<32, first
		// Some controllers read 4 KiB of ranges whatever their number, and so go on into a second page.
		cmd.prp = [2]uint64{at, q.block.Addr + zerosAt}
		return
	case block.Read:
		cmd.op = cmdRead
		q.describe(slot, cmd, c.Segments)
	case block.Write:
		cmd.op = cmdWrite
		q.describe(slot, cmd, c.Segments)
	case block.WriteZeroes:
		cmd.op = cmdWriteZeroes
		if c.Unmap {
			cmd.dword[2] = deallocate
		}
	}
	if c.FUA {
		cmd.dword[2] |= forceUnitAccess
	}
	cmd.dword[0], cmd.dword[1] = uint32(first), uint32(first>>32)
	cmd.dword[2] |= uint32(c.Length>>shift) - 1
}

func (q *ring) list(slot int) (entries []uint64, addr uint64) {
	return q.lists[slot*listEntries : (slot+1)*listEntries], q.block.Addr + listsAt + uint64(slot)*listBytes
}

// describe enters the pages of a command's data, each of which is a segment.
func (q *ring) describe(slot int, cmd *command, pages []diskio.Segment) {
	cmd.prp[0] = pages[0].Addr
	if len(pages) == 2 {
		cmd.prp[1] = pages[1].Addr
	} else if len(pages) > 2 {
		list, at := q.list(slot)
		for i, p := range pages[1:] {
			list[i] = p.Addr
		}
		cmd.prp[1] = at
	}
}
