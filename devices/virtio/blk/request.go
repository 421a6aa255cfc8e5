package blk

import (
	"encoding/binary"
	"errors"
	"math/rand/v2"

	"ringo/devices/virtio"
	"ringo/memory"
	"ringo/storage/block"
)

// Types of a request (section 5.2.6 "Device Operation").
const (
	typeIn          = 0
	typeOut         = 1
	typeFlush       = 4
	typeGetID       = 8
	typeDiscard     = 11
	typeWriteZeroes = 13

	flagUnmap = 1 // of a segment to be zeroed
)

// Status of a request, its last byte.
const (
	statusOK          = 0
	statusIOError     = 1
	statusUnsupported = 2

	statusNoQuota = 0xFF // not for the driver: the request is prepared again later
)

const (
	headerSize  = 16 // type, reserved, sector
	segmentSize = 16 // sector, number of sectors, flags
	idSize      = 20
)

var errRequest = errors.New("a request lacks its header, or room for its status")

// request is a chain with what the disk is asked to do. It is made once for each
// chain, which keeps it.
type request struct {
	block.Request
	model *model
	chain *virtio.Chain
	pins  memory.Pins
	in    uint64 // bytes for the device to write, with the status
	rest  uint64 // bytes of data behind the part that is under way
	skip  uint32 // completions until the next one that is timed
	held  bool   // its last try has failed, and the policy holds it
	buf   [max(segmentSize, idSize)]byte
}

// requestOf returns the chain's request.
func (q *queue) requestOf(c *virtio.Chain) *request {
	if r, ok := c.Request.(*request); ok {
		return r
	}
	return q.newRequest(c)
}

// newRequest makes it. The list only grows, so that those who complete read it while it does.
func (q *queue) newRequest(c *virtio.Chain) *request {
	list := *q.requests.Load()
	r := &request{model: q.model, chain: c, skip: rand.Uint32N(sampleEvery)}
	r.Done, r.Tag = q, uint64(len(list))
	c.Request = r
	list = append(list, r)
	q.requests.Store(&list)
	return r
}

// Serve hands all requests of a queue to the disk together, as far as a disk in
// memory has them done in a moment: the vCPU waits for that.
func (m *model) Serve(q *virtio.Queue) {
	own := &m.queues[q.Index]
	own.batch, own.bytes = own.batch[:0], 0
	for !q.Drained() {
		if n := q.PopBatch(own.chains[:]); n == 0 || !own.prepareAll(q, own.chains[:n]) {
			break
		}
	}
	batch := own.batch
	if len(batch) == 0 {
		return
	}
	own.submitting.Store(true)
	if len(batch) == 1 {
		m.disk.Submit(q.Index, batch)
	} else {
		q.Gather()
		m.disk.Submit(q.Index, batch)
		q.Show()
	}
	own.submitting.Store(false)
}

// prepareAll adds the chains' requests to the batch, and puts back those for which the turn has no
// room. It is false if the pin quota has refused one.
func (q *queue) prepareAll(from *virtio.Queue, chains []*virtio.Chain) bool {
	for i, c := range chains {
		if i != 0 && !from.Continues() {
			from.Unpop(chains[i:])
			break
		}
		r := q.requestOf(c)
		status, down := r.prepare()
		if status == statusNoQuota {
			from.Unpop(chains[i:])
			return false
		}
		if p := r.pins.Pieces(); len(p) != 1 && cap(p) > 1 { // HostMemory counts one for each request
			c.Charge(r.pins.Size())
		}
		q.bytes += r.Length
		if q.bytes > batchMax {
			from.Leave()
		}
		if down {
			q.batch = append(q.batch, &r.Request)
		} else {
			r.finish(status, 0, false)
		}
	}
	return true
}

// Shed implements virtio.Shedder.
func (r *request) Shed() { r.pins = memory.Pins{} }

// prepare fills in what the disk is to do. If it is nothing, there is a status
// at once.
func (r *request) prepare() (status uint8, down bool) {
	c := r.chain
	r.in = c.Room()
	header := c.Head
	if r.in == 0 || len(header) != headerSize {
		c.Fail(errRequest)
		return statusIOError, false
	}
	r.Offset = offset(header[8:])
	r.Length = 0
	r.rest = 0
	r.FUA = !r.model.writeback.Load()
	r.Unmap = false
	switch binary.LittleEndian.Uint32(header) {
	case typeIn:
		r.Op = block.Read
		return r.data(0, r.in-1, true)
	case typeOut:
		r.Op = block.Write
		return r.data(headerSize, virtio.Len(c.Out)-headerSize, false)
	case typeFlush:
		r.Op = block.Flush
		r.model.policy.Flushes()
		return statusOK, true
	case typeDiscard:
		return r.segment(block.Discard, featureDiscard)
	case typeWriteZeroes:
		return r.segment(block.WriteZeroes, featureWriteZeroes)
	case typeGetID:
		return r.id(), false
	}
	return statusUnsupported, false
}

// offset is the byte that a sector begins with. No disk reaches to where the
// product would wrap.
func offset(sector []byte) uint64 { return min(binary.LittleEndian.Uint64(sector), 1<<54) * sectorSize }

// data pins the request's buffers. A large request goes to the disk in parts, one after the other.
func (r *request) data(off, n uint64, write bool) (status uint8, down bool) {
	if n > segMax*sizeMax {
		return statusIOError, false
	}
	if n > r.model.part {
		// The disk sees only parts, and must change nothing for a request that is wrong.
		if i := r.model.disk.Info(); r.Offset > i.Size || n > i.Size-r.Offset || n%uint64(i.Sector) != 0 {
			return statusIOError, false
		}
		done := r.chain.Progress
		part := min(n-done, r.model.part)
		r.Offset = r.Offset + done
		r.rest = n - done - part
		off = off + done
		n = part
	}
	if c := r.chain; !r.pins.Reserve(r.model.space, n, len(c.Out)+len(c.In), c.Queue()) {
		return statusNoQuota, false
	}
	if err := r.chain.Pin(&r.pins, off, n, write); err != nil {
		r.pins.Release()
		r.chain.Fail(err)
		return statusIOError, false
	}
	r.pins.Settle(r.model.space)
	r.Length, r.Pieces = n, r.pins.Pieces()
	return statusOK, true
}

// segment reads the range of a request without data.
func (r *request) segment(op block.Op, feature uint64) (status uint8, down bool) {
	s := r.buf[:segmentSize]
	switch {
	case r.model.device.Features()&feature == 0:
		return statusUnsupported, false
	case virtio.Len(r.chain.Out) != headerSize+segmentSize || r.chain.ReadAt(s, headerSize) != nil:
		return statusIOError, false
	}
	sectors, flags := uint64(binary.LittleEndian.Uint32(s[8:])), binary.LittleEndian.Uint32(s[12:])
	if flags&^flagUnmap != 0 || flags != 0 && op == block.Discard {
		return statusUnsupported, false
	}
	if sectors > rangeMax {
		return statusIOError, false
	}
	r.Op, r.Unmap = op, flags&flagUnmap != 0
	r.Offset = offset(s)
	r.Length = sectors * sectorSize
	return statusOK, true
}

// id answers with the serial, which ends with a zero if it is short.
func (r *request) id() uint8 {
	id := r.buf[:idSize]
	clear(id)
	copy(id, r.model.serial)
	if err := r.chain.WriteAt(id[:min(idSize, r.in-1)], 0); err != nil {
		r.chain.Fail(err)
		return statusIOError
	}
	return statusOK
}
