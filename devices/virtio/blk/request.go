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
	buf   [max(segmentSize, idSize)]byte
}

// requestOf gives the chain's request. The list only grows, so that those who
// complete read it while it does.
func (q *queue) requestOf(c *virtio.Chain) *request {
	if r, ok := c.Request.(*request); ok {
		return r
	}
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
	batch, size := own.batch[:0], uint64(0)
	for c := q.Pop(); c != nil; c = q.Pop() {
		r := own.requestOf(c)
		status, down := r.prepare()
		if status == statusNoQuota {
			q.Unpop([]*virtio.Chain{c})
			break
		}
		if cap(r.pins.Pieces()) > 1 { // HostMemory counts one for each request
			c.Charge(r.pins.Size())
		}
		if down {
			batch = append(batch, &r.Request)
		} else {
			r.finish(status, 0, false)
		}
		if size += r.Length; size > batchMax {
			q.Leave()
		}
	}
	own.batch = batch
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

// Shed implements virtio.Shedder.
func (r *request) Shed() { r.pins = memory.Pins{} }

// prepare fills in what the disk is to do. If it is nothing, there is a status
// at once.
func (r *request) prepare() (status uint8, down bool) {
	c := r.chain
	r.in = virtio.Len(c.In)
	header := c.Head
	if r.in == 0 || len(header) != headerSize {
		c.Fail(errRequest)
		return statusIOError, false
	}
	r.Offset = offset(header[8:])
	r.Length, r.rest, r.FUA, r.Unmap = 0, 0, !r.model.writeback.Load(), false
	switch binary.LittleEndian.Uint32(header) {
	case typeIn:
		r.Op = block.Read
		return r.data(0, r.in-1, true)
	case typeOut:
		r.Op = block.Write
		return r.data(headerSize, virtio.Len(c.Out)-headerSize, false)
	case typeFlush:
		r.Op = block.Flush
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

// data pins what is read or written, where it lies. A large request goes to the disk in parts,
// one after the other.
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
		r.Offset, r.rest, off, n = r.Offset+done, n-done-part, off+done, part
	}
	if !r.chain.Reserve(&r.pins, n) {
		return statusNoQuota, false
	}
	if err := r.chain.Pin(&r.pins, off, n, write); err != nil {
		r.pins.Release()
		r.chain.Fail(err)
		return statusIOError, false
	}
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

// sampleEvery is how many completions one that is timed stands for, on average.
const sampleEvery = 32

// timed is Complete with its time charged to the VM. The thread that submits is charged anyway.
func (q *queue) timed(r *request, more bool) {
	r.skip = 1 + rand.Uint32N(2*sampleEvery-1) // so that a guest cannot tell which one is next
	meter, own := q.model.meter, q.submitting.Load()
	start := meter.Now()
	if q.Complete(&r.Request, more); !own {
		meter.Charge(start, sampleEvery)
	}
}

// Guarded implements block.Guard.
func (q *queue) Guarded(f func()) {
	defer q.model.device.Guard()
	f()
}

// Complete is called by the disk.
func (q *queue) Complete(done *block.Request, more bool) {
	defer q.model.device.Guard()
	r := (*q.requests.Load())[done.Tag]
	if r.skip == 0 {
		q.timed(r, more)
		return
	}
	r.skip--
	r.pins.Release()
	r.Pieces = nil
	if r.Err == nil && r.rest != 0 {
		r.chain.Progress += r.Length
		r.chain.Queue().Requeue(r.chain)
		return
	}
	if r.Err == nil {
		written := uint64(0)
		if r.Op == block.Read {
			written = r.in - 1
		}
		r.finish(statusOK, written, more)
		return
	}
	if r.model.held(r.Err) {
		r.chain.Queue().Keep(r.chain)
		r.model.retry.Reset(retryEvery)
		return
	}
	status := uint8(statusIOError)
	if errors.Is(r.Err, block.ErrUnsupported) {
		status = statusUnsupported
	}
	r.finish(status, 0, more)
}

// finish writes the status behind the data, and gives the chain back.
func (r *request) finish(status uint8, written uint64, more bool) {
	r.chain.Queue().PushStatus(r.chain, status, uint32(written+1), more)
}
