package pvscsi

import (
	"math"

	"ringo/devices/diskio"
	"ringo/devices/scsi"
	"ringo/devices/scsi/sense"
	"ringo/memory"
)

// Fields of a request. A command's Raw has those up to the end of the CDB.
const (
	rawContext     = 0
	rawDataAddress = 8
	rawDataLength  = 16
	rawSense       = 24
	rawSenseLength = 32
	rawFlags       = 36
	rawCDB         = 40

	requestLUN    = 57
	requestBus    = 66
	requestTarget = 67
	requestUsed   = 68 // bytes that the adapter reads
)

// In Raw, the address and the result follow the CDB.
const (
	rawTarget      = 56
	rawLUN         = 57
	rawTransferred = 60
)

// Flags of a request.
const (
	flagList     = 1 << 0 // Linux: PVSCSI_FLAG_CMD_WITH_SG_LIST
	flagNoData   = 1 << 2 // Linux: PVSCSI_FLAG_CMD_DIR_NONE
	flagToHost   = 1 << 3 // Linux: PVSCSI_FLAG_CMD_DIR_TOHOST
	flagToDevice = 1 << 4 // Linux: PVSCSI_FLAG_CMD_DIR_TODEVICE
)

// The adapter's status of a command, which is in Command.Kind. A command that has one is not carried out any further.
const (
	hostSuccess          = 0x00 // Linux: BTSTAT_SUCCESS
	hostSelectionTimeout = 0x11 // Linux: BTSTAT_SELTIMEO
	hostOverrun          = 0x12 // Linux: BTSTAT_DATARUN
	hostInvalid          = 0x1A // Linux: BTSTAT_INVPARAM
	hostSentReset        = 0x22 // Linux: BTSTAT_SENTRST
	hostBusReset         = 0x25 // Linux: BTSTAT_BUSRESET
	hostAborted          = 0x26 // Linux: BTSTAT_ABORTQUEUE
)

// model is the adapter as its queue sees it.
type model struct{ *Adapter }

// Fetch implements diskio.Model.
func (a model) Fetch(c *diskio.Command) bool {
	r := a.requests.Load()
	if r == nil || a.halted.Load() || !a.function.Master() {
		return false
	}
	found, err := a.fetch(r, c)
	if messages := a.messages.Load(); err == nil && !found && messages != nil {
		err = a.tell(messages)
	}
	if err != nil {
		a.halt(err)
	}
	return found
}

func (a model) fetch(r *ring, c *diskio.Command) (found bool, err error) {
	t, index := &a.turn, a.fetched.Load()
	producer, err := t.load(r.words + producerAt)
	if offered := producer - index; err != nil || offered == 0 || offered > r.size() {
		return false, err
	}
	request := t.request[:]
	if err := t.recent.ReadAt(request, r.entry(index)); err != nil {
		return false, err
	}
	a.fetched.Store(index + 1)
	if err := t.store(r.words+consumerAt, index+1); err != nil {
		return false, err
	}
	copy(c.Raw[:rawTarget], request)
	c.Raw[rawTarget], c.Raw[rawLUN] = request[requestTarget], request[requestLUN+1]
	if request[requestBus] != 0 || request[requestLUN] != 0 {
		c.Kind = hostSelectionTimeout
	} else if x := a.resetting.Load(); x != nil {
		x.mark(c)
	}
	return true, nil
}

// Fail implements diskio.Model.
func (a model) Fail(err error) { a.halt(err) }

func refuse(c *diskio.Command, hostStatus uint8) diskio.Outcome {
	c.Kind = hostStatus
	return diskio.Done
}

// Prepare implements diskio.Model.
func (a model) Prepare(c *diskio.Command) diskio.Outcome {
	if c.Kind != hostSuccess {
		return diskio.Done
	}
	t := &a.turn.task
	if !a.turn.begin(c) {
		return refuse(c, hostInvalid)
	}
	outcome := a.bus.Execute(scsi.Address{Target: c.Raw[rawTarget], LUN: c.Raw[rawLUN]}, t, &c.Request)
	c.Status = uint32(t.Sense)
	le.PutUint32(c.Raw[rawTransferred:], uint32(min(t.Transferred, math.MaxUint32)))
	switch outcome {
	case scsi.Submit:
		return a.start(c)
	case scsi.Done:
		if a.turn.writeData(t.Reply) != nil {
			return refuse(c, hostInvalid)
		}
		return diskio.Done
	case scsi.NoTarget:
		return refuse(c, hostSelectionTimeout)
	case scsi.Overrun:
		return refuse(c, hostOverrun)
	}
	return refuse(c, hostInvalid)
}

func (a model) start(c *diskio.Command) diskio.Outcome {
	t := &a.turn.task
	data := t.Data
	if data.Copies != 0 && !c.Reserve(data.Bytes*uint64(data.Copies), t.Buffers*data.Copies) {
		return diskio.NoQuota
	}
	for range data.Copies {
		if a.turn.pin(c, data.Skip, data.Bytes) != nil {
			return refuse(c, hostInvalid)
		}
	}
	c.Backend = t.Backend
	if t.Next != 0 {
		c.Step, c.NextCursor = 1, t.Next
	}
	return diskio.Submit
}

// Fields of a completion, after the context.
const (
	completionTransferred = 8
	completionSenseLength = 16
	completionHostStatus  = 20
	completionStatus      = 22

	statusCheckCondition = 2
)

// Post implements diskio.Model.
func (a model) Post(w *diskio.Writer, done []*diskio.Command) int {
	r := a.completions.Load()
	if r == nil || a.halted.Load() {
		return len(done)
	}
	var word [4]byte
	if !w.Read(word[:], r.words+consumerAt) {
		return 0
	}
	first := a.posted.Load()
	room := r.size() - min(first-le.Uint32(word[:]), r.size())
	a.full.Store(room < uint32(len(done)))
	n := uint32(0)
	for n < min(room, uint32(len(done))) && writeCompletion(w, done[n], r.entry(first+n)) {
		n++
	}
	le.PutUint32(word[:], first+n)
	if n == 0 || !w.Write(word[:], r.words+producerAt) {
		return 0
	}
	a.posted.Store(first + n)
	a.raise(causeCompletion)
	return int(n)
}

// writeCompletion is false if a page is absent.
func writeCompletion(w *diskio.Writer, c *diskio.Command, at memory.GPA) bool {
	var entry [completionSize]byte
	copy(entry[:], c.Raw[rawContext:rawContext+8])
	why := sense.Code(c.Status)
	if c.Failure != diskio.NoFailure {
		why = scsi.SenseOf(c.Failure, c.Raw[rawCDB])
	}
	switch {
	case c.Kind != hostSuccess:
		entry[completionHostStatus] = c.Kind
	case why != sense.None:
		data := why.Fixed()
		size := min(le.Uint32(c.Raw[rawSenseLength:]), sense.FixedSize)
		if !w.Copy(data[:size], memory.GPA(le.Uint64(c.Raw[rawSense:]))) {
			return false
		}
		le.PutUint32(entry[completionSenseLength:], size)
		entry[completionStatus] = statusCheckCondition
	default:
		copy(entry[completionTransferred:], c.Raw[rawTransferred:])
	}
	return w.Write(entry[:], at)
}
