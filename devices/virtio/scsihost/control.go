package scsihost

import (
	"errors"
	"slices"
	"time"

	"ringo/devices/scsi"
	"ringo/devices/virtio"
	"ringo/storage/block"
)

// A request on the control queue (section 5.6.6.2 "Device Operation: controlq").
const (
	typeManagement = 0 // Linux: VIRTIO_SCSI_T_TMF
	typeQuery      = 1 // Linux: VIRTIO_SCSI_T_AN_QUERY
	typeSubscribe  = 2 // Linux: VIRTIO_SCSI_T_AN_SUBSCRIBE

	managementFunction = 4
	managementLUN      = 8
	managementTag      = 16
	managementSize     = 24
)

// Task management functions.
const (
	abortTask    = 0 // Linux: VIRTIO_SCSI_T_TMF_ABORT_TASK
	abortTaskSet = 1 // Linux: VIRTIO_SCSI_T_TMF_ABORT_TASK_SET
	clearTaskSet = 3 // Linux: VIRTIO_SCSI_T_TMF_CLEAR_TASK_SET
	resetNexus   = 4 // Linux: VIRTIO_SCSI_T_TMF_I_T_NEXUS_RESET
	resetUnit    = 5 // Linux: VIRTIO_SCSI_T_TMF_LOGICAL_UNIT_RESET
)

// recheckTime is how often an abort looks whether the disks have given its requests back.
const recheckTime = 50 * time.Millisecond

var errControl = errors.New("a control request is too short, or lacks room for its response")

// abort is a task management function that ends commands. While it is the model's, a turn ends each command that it
// covers, instead of carrying it out.
type abort struct {
	function uint32
	address  scsi.Address
	tag      uint64
	response byte // of the commands
}

func (a *abort) reaches(unit scsi.Address) bool {
	return unit == a.address || a.function == resetNexus && unit.Target == a.address.Target
}

func (a *abort) covers(r *request) bool {
	return a.reaches(r.address) && (a.function != abortTask || r.tag == a.tag)
}

// serveControl takes the requests in their order. One that has to wait holds up the others.
func (m *model) serveControl(q *virtio.Queue) {
	m.aborting.Store(nil) // the driver may have reset the queue under it
	for c := q.Pop(); c != nil; c = q.Pop() {
		response, err := m.control(c)
		if err == nil && response == nil {
			q.Unpop([]*virtio.Chain{c})
			m.recheck.Reset(recheckTime)
			return
		}
		if err == nil {
			err = c.WriteAt(response, 0)
		}
		if err != nil {
			c.Fail(err)
		}
		q.Push(c, uint32(len(response)), false)
	}
}

// control returns a request's response, which is nil while that has to wait.
func (m *model) control(c *virtio.Chain) (response []byte, err error) {
	if len(c.Head) < 4 {
		return nil, errControl
	}
	switch kind := le.Uint32(c.Head); {
	case kind == typeQuery || kind == typeSubscribe: // no asynchronous notification is offered
		return []byte{4: responseOK}, nil
	case kind != typeManagement:
		return []byte{responseFailure}, nil
	case len(c.Head) < managementSize:
		return nil, errControl
	}
	code, done := m.manage(c.Head)
	if !done {
		return nil, nil
	}
	c.Queue().Leave() // it may have served all request queues
	return []byte{code}, nil
}

func (m *model) manage(request []byte) (response byte, done bool) {
	address, exists := addressOf(request[managementLUN:])
	a := &abort{le.Uint32(request[managementFunction:]), address, le.Uint64(request[managementTag:]), responseAborted}
	resets := a.function == resetUnit || a.function == resetNexus
	switch {
	case !exists || !m.bus.HasTarget(address.Target):
		return responseBadTarget, true
	case a.function != resetNexus && !m.bus.Has(address):
		return responseIncorrectLUN, true
	case resets:
		a.response = responseReset
	case a.function != abortTask && a.function != abortTaskSet && a.function != clearTaskSet:
		return responseRejected, true
	}
	m.aborting.Store(a)
	if !m.endCommands(a) {
		return 0, false
	}
	m.aborting.Store(nil)
	if resets {
		m.bus.ResetUnits(a.reaches)
	}
	return responseOK, true
}

// endCommands reports whether the driver has got back all commands that an abort covers. None of their writes can land
// after that, and none of their reads.
func (m *model) endCommands(a *abort) (ended bool) {
	ended = true
	for i := range m.queues {
		q := &m.queues[i]
		// In this order: a request that is not in flight any more has been pushed, or kept where the sweep finds it.
		landed := !q.abortFlying(a)
		ended = q.sweep() && landed && ended
	}
	return ended
}

// abortFlying asks the disks to give up the requests that an abort covers, and reports whether they still have one.
func (q *queue) abortFlying(a *abort) bool {
	if !q.ring.Begin() {
		return slices.ContainsFunc(*q.requests.Load(), func(r *request) bool { return r.flying.Load() != 0 })
	}
	defer q.ring.End()
	isCovered := func(r *request) bool { return r.flying.Load() != 0 && a.covers(r) }
	all := *q.requests.Load()
	if !slices.ContainsFunc(all, isCovered) {
		return false
	}
	for d := range q.model.bus.Disks() {
		d.Abort(func(r *block.Request) bool { return r.Done == q && isCovered(all[r.Tag]) })
	}
	return slices.ContainsFunc(all, isCovered)
}

// sweep has a turn look at each chain that is held or available, and reports whether it got through them.
func (q *queue) sweep() bool {
	q.ring.Replay()
	if !q.ring.Begin() {
		return true
	}
	defer q.ring.End()
	q.ring.PushBatch(nil) // what a burst has held back
	return q.emptied
}
