package scsihost

import (
	"errors"
	"math"
	"math/rand/v2"
	"sync/atomic"

	"ringo/devices/diskio"
	"ringo/devices/scsi"
	"ringo/devices/scsi/sense"
	"ringo/devices/virtio"
	"ringo/memory"
	"ringo/storage/block"
)

// A command (section 5.6.6.1 "Device Operation: Request Queues") begins with the LUN, a tag, three bytes that are not
// used, and the CDB.
const (
	requestTag = 8
	requestCDB = 19
	headSize   = requestCDB + 16 // no longer CDB is supported
)

// Its response is followed by the sense data.
const (
	responseSenseLength = 0
	responseResidual    = 4
	responseStatus      = 10
	responseCode        = 11
	responseSize        = 12

	statusCheckCondition = 2
)

// failedMark in a chain's Progress says that the disk has failed the command. The sense code is in the low bits.
const failedMark = 1 << 63

// popMax is the batch size for popping and pushing chains.
const popMax = 32

var errRequest = errors.New("a command lacks its header, or room for its response")

// queue is the state of a request queue. It is the Completer of its requests, whose Tags are their places in the list.
type queue struct {
	model      *model
	ring       *virtio.Queue
	number     int
	requests   atomic.Pointer[[]*request]
	submitting atomic.Bool // the turn is in a disk's Submit

	// The ring's serving guards the rest.
	task     scsi.Task
	current  *virtio.Chain // the one that task is for
	chains   [popMax]*virtio.Chain
	batch    []*block.Request // of this turn, for one disk
	batchFor *diskio.Backend
	bytes    uint64 // that this turn has submitted
	response [responseSize + sense.FixedSize]byte
	emptied  bool // the last turn has left no chain
}

// request is a chain with what a disk is asked to do. It is made once for each chain, which keeps it.
type request struct {
	block.Request
	chain   *virtio.Chain
	pins    memory.Pins
	backend *diskio.Backend
	next    uint64 // Progress after this request; 0 if the command ends with it
	written uint32 // bytes of the chain, if the command succeeds
	skip    int32  // completions until the next one that is timed
	opcode  byte
	held    bool // its last try has failed, and the policy holds it

	address scsi.Address
	tag     uint64
	// flying is above 0 from the submission until the completion has pushed or kept the chain. It is a count, since the
	// chain may be submitted again before the completion has returned.
	flying atomic.Int32
}

// Shed implements virtio.Shedder.
func (r *request) Shed() { r.pins = memory.Pins{} }

func (q *queue) init(m *model, number int, part uint64) {
	q.model, q.number = m, number
	q.ring = m.device.Queue(firstRequestQueue + number)
	q.ring.AllowPolling()
	q.ring.ReportInFlight()
	q.requests.Store(new([]*request))
	q.task.Part, q.task.DataOut = part, q
}

func (q *queue) requestAt(tag uint64) *request { return (*q.requests.Load())[tag] }

// requestOf returns the chain's request. The list only grows, so that completions can read it meanwhile.
func (q *queue) requestOf(c *virtio.Chain) *request {
	if r, ok := c.Request.(*request); ok {
		return r
	}
	list := *q.requests.Load()
	r := &request{chain: c, skip: rand.Int32N(sampleEvery)}
	r.Done, r.Tag = q, uint64(len(list))
	c.Request = r
	list = append(list, r)
	q.requests.Store(&list)
	return r
}

// serve takes one turn.
func (q *queue) serve() {
	q.bytes = 0
	for !q.ring.Drained() {
		if n := q.ring.PopBatch(q.chains[:]); n == 0 || !q.prepareAll(q.chains[:n]) {
			break
		}
	}
	q.submit()
	q.emptied = q.ring.Emptied()
}

// prepareAll puts back the chains for which the turn has no room. It is false if the pin quota has refused one.
func (q *queue) prepareAll(chains []*virtio.Chain) bool {
	for i, c := range chains {
		if i != 0 && !q.ring.Continues() {
			q.ring.Unpop(chains[i:])
			break
		}
		if !q.prepare(q.requestOf(c)) {
			q.ring.Unpop(chains[i:])
			return false
		}
	}
	return true
}

// submit gives the batch to its disk. The driver hears together of all that is done at once.
func (q *queue) submit() {
	batch := q.batch
	if len(batch) == 0 {
		return
	}
	q.batch = batch[:0]
	q.submitting.Store(true)
	if len(batch) == 1 {
		q.batchFor.Disk.Submit(q.number, batch)
	} else {
		q.ring.Gather()
		q.batchFor.Disk.Submit(q.number, batch)
		q.ring.Show()
	}
	q.submitting.Store(false)
}

// dataOutAt and dataInAt return where the data begins in the chain's two parts.
func (m *model) dataOutAt() uint64 { return requestCDB + uint64(m.cdbSize.Load()) }
func (m *model) dataInAt() uint64  { return responseSize + uint64(m.senseSize.Load()) }

// ReadData implements scsi.DataOut.
func (q *queue) ReadData(p []byte) error {
	err := q.current.ReadAt(p, q.model.dataOutAt())
	if err != nil {
		q.current.Fail(err)
	}
	q.ring.Spend(len(p) >> 8)
	return err
}

// prepare takes a command's next step. It is false if that has to wait for pin quota.
func (q *queue) prepare(r *request) bool {
	m, c, t := q.model, r.chain, &q.task
	out, outAt, inAt := virtio.Len(c.Out), m.dataOutAt(), m.dataInAt()
	if len(c.Head) != headSize || out < outAt || c.Room() < inAt {
		c.Fail(errRequest)
		q.ring.Push(c, 0, false)
		return true
	}
	t.CDB = [16]byte(c.Head[requestCDB:])
	t.FromGuest, t.ToGuest = out-outAt, c.Room()-inAt
	t.Buffers, t.Progress = len(c.Out)+len(c.In), c.Progress
	q.current = c

	address, exists := addressOf(c.Head)
	r.address, r.tag = address, le.Uint64(c.Head[requestTag:])
	switch a := m.aborting.Load(); {
	case !exists:
		q.refuse(c, responseBadTarget)
	case a != nil && a.covers(r):
		q.refuse(c, a.response)
	case c.Progress&failedMark != 0:
		t.Result = scsi.Result{Sense: sense.Code(c.Progress)}
		q.finish(c)
	case t.FromGuest != 0 && t.ToGuest != 0: // VIRTIO_SCSI_F_INOUT is not offered
		q.refuse(c, responseFailure)
	default:
		return q.execute(r)
	}
	return true
}

func (q *queue) execute(r *request) bool {
	c := r.chain
	switch q.model.bus.Execute(r.address, &q.task, &r.Request) {
	case scsi.Submit:
		return q.start(r)
	case scsi.Done:
		q.finish(c)
	case scsi.NoTarget:
		q.refuse(c, responseBadTarget)
	case scsi.Overrun:
		q.refuse(c, responseOverrun)
	default:
		q.refuse(c, responseFailure)
	}
	return true
}

// start pins a request's data, and adds it to the batch. It is false for lack of pin quota.
func (q *queue) start(r *request) bool {
	c, t := r.chain, &q.task
	var err error
	if t.Data.Copies != 0 {
		r.Length = t.Data.Bytes * uint64(t.Data.Copies)
		if !r.pins.Reserve(q.model.space, r.Length, t.Buffers*t.Data.Copies, q.ring) {
			return false
		}
		err = q.pin(r)
	}
	if err == nil {
		r.written, err = q.respond(c, responseOK)
	}
	if err != nil {
		r.unpin()
		c.Fail(err)
		q.ring.Push(c, 0, false)
		return true
	}
	r.backend, r.next = t.Backend, t.Next
	r.opcode = t.CDB[0]
	r.flying.Add(1)
	if q.batchFor != t.Backend {
		q.submit()
		q.batchFor = t.Backend
	}
	q.batch = append(q.batch, &r.Request)
	q.bytes += r.Length
	if q.bytes > batchMax {
		q.ring.Leave()
	}
	return true
}

func (q *queue) pin(r *request) (err error) {
	data, toGuest := &q.task.Data, r.Op == block.Read
	at := q.model.dataOutAt()
	if toGuest {
		at = q.model.dataInAt()
	}
	for i := 0; i < data.Copies && err == nil; i++ {
		err = r.chain.Pin(&r.pins, at+data.Skip, data.Bytes, toGuest)
	}
	r.pins.Settle(q.model.space)
	r.Pieces = r.pins.Pieces()
	if cap(r.Pieces) > 1 { // HostMemory counts one for each request
		r.chain.Charge(r.pins.Size())
		q.ring.Spend(len(r.Pieces) / 4)
	}
	return err
}

// refuse ends a command that no unit has carried out.
func (q *queue) refuse(c *virtio.Chain, response byte) {
	q.task.Result = scsi.Result{}
	q.end(c, response)
}

// finish ends a command with the task's result.
func (q *queue) finish(c *virtio.Chain) {
	if err := c.WriteAt(q.task.Reply, q.model.dataInAt()); err != nil {
		c.Fail(err)
	}
	q.end(c, responseOK)
}

func (q *queue) end(c *virtio.Chain, response byte) {
	written, err := q.respond(c, response)
	if err != nil {
		c.Fail(err)
	}
	q.ring.Push(c, written, false)
}

// respond writes the response for the task's result, and returns how many bytes of the chain the command fills.
func (q *queue) respond(c *virtio.Chain, response byte) (written uint32, err error) {
	t, p := &q.task, q.response[:responseSize]
	clear(p)
	le.PutUint32(p[responseResidual:], uint32(min(t.FromGuest+t.ToGuest-t.Transferred, math.MaxUint32)))
	p[responseCode] = response
	if t.Sense != sense.None {
		data := t.Sense.Fixed()
		size := min(q.model.senseSize.Load(), sense.FixedSize)
		le.PutUint32(p[responseSenseLength:], size)
		p[responseStatus] = statusCheckCondition
		p = append(p, data[:size]...)
	}
	filled := q.model.dataInAt() + min(t.Transferred, t.ToGuest)
	return uint32(min(filled, math.MaxUint32)), c.WriteAt(p, 0)
}
