package nvme

import (
	"ringo/devices/diskio"
	"ringo/storage/block"
)

// The admin command set (section 5).
const (
	opDeleteSubmission = 0x00
	opCreateSubmission = 0x01
	opGetLogPage       = 0x02
	opDeleteCompletion = 0x04
	opCreateCompletion = 0x05
	opIdentify         = 0x06
	opAbort            = 0x08
	opSetFeatures      = 0x09
	opGetFeatures      = 0x0A
	opEventRequest     = 0x0C
)

// Kinds of the admin queue's commands.
const (
	kindGuest    = iota
	kindDeleting // it has deleted a submission queue, and waits for that queue's requests
	kindEvent    // the completion of an Asynchronous Event Request
	kindShutdown // the flush of a shutdown, which has no completion entry
)

const maxEventRequests = 4

// admin is the diskio.Model of the admin queue.
type admin struct{ *submissionQueue }

// Fetch takes the controller's own commands before the guest's.
func (a admin) Fetch(c *diskio.Command) bool { return a.fetchOwn(c) || a.submissionQueue.Fetch(c) }

func (a admin) fetchOwn(c *diskio.Command) bool {
	const namespaceNotices, namespaceChanged = 1 << 8, logChangedNamespaces<<16 | 2
	a.c.mu.Lock()
	defer a.c.mu.Unlock()
	switch s := &a.c.session; {
	case s.flushDue:
		s.flushDue, c.Kind = false, kindShutdown
	case s.resized && !s.reported && s.waiting != 0 && s.features[featureEvents]&namespaceNotices != 0 && a.c.function.Master():
		s.waiting, s.reported = s.waiting-1, true
		c.Kind, c.Value = kindEvent, namespaceChanged
		le.PutUint16(c.Raw[rawID:], s.requests[s.waiting])
	default:
		return false
	}
	return true
}

// Post implements diskio.Model.
func (a admin) Post(w *diskio.Writer, done []*diskio.Command) int {
	for i, c := range done {
		if c.Kind != kindShutdown {
			if a.submissionQueue.Post(w, done[i:i+1]) == 0 {
				return i
			}
			continue
		}
		a.c.mu.Lock()
		if a.c.shutdown == shuttingDown {
			a.c.shutdown = shutDown
		}
		a.c.mu.Unlock()
	}
	return len(done)
}

// Prepare implements diskio.Model.
func (a admin) Prepare(c *diskio.Command) diskio.Outcome {
	switch {
	case c.Kind == kindEvent:
		return diskio.Done
	case c.Kind == kindShutdown:
		c.Op = block.Flush
		return diskio.Submit
	case c.Raw[rawFlags] != 0:
		return finish(c, invalidField)
	}
	switch c.Raw[rawOpcode] {
	case opCreateCompletion:
		return finish(c, a.c.createCompletion(c))
	case opCreateSubmission:
		return finish(c, a.c.createSubmission(c))
	case opDeleteCompletion:
		return finish(c, a.c.deleteCompletion(c))
	case opDeleteSubmission:
		return a.c.deleteSubmission(c)
	case opIdentify:
		return a.identify(c)
	case opGetLogPage:
		return a.getLogPage(c)
	case opGetFeatures, opSetFeatures:
		return a.c.feature(c)
	case opEventRequest:
		return a.c.requestEvent(c)
	case opAbort:
		const notAborted = 1 // aborting is a best effort, and the disk may have begun
		c.Value = notAborted
		return finish(c, success)
	}
	return finish(c, invalidOpcode)
}

func (c *Controller) isIOQueue(id uint32) bool { return id != 0 && id < uint32(len(c.submissions)) }

// newQueue reads what both commands that create a queue have.
func (c *Controller) newQueue(cmd *diskio.Command) (id, size uint32, base uint64, status uint32) {
	const contiguous = 1
	id, size, base = dword(cmd, 10)&0xFFFF, dword(cmd, 10)>>16+1, le.Uint64(cmd.Raw[rawPRP1:])
	switch {
	case !c.isIOQueue(id):
		status = invalidQueue
	case size < 2 || size > maxEntries:
		status = invalidQueueSize
	case dword(cmd, 11)&contiguous == 0:
		status = invalidField
	case base%pageSize != 0:
		status = invalidPRPOffset
	}
	return id, size, base, status
}

func (c *Controller) createCompletion(cmd *diskio.Command) uint32 {
	const interruptsEnabled = 2
	id, size, base, status := c.newQueue(cmd)
	vector, interrupts := dword(cmd, 11)>>16, dword(cmd, 11)&interruptsEnabled != 0
	switch {
	case status != success:
		return status
	case c.completions[id].exists():
		return invalidQueue
	case interrupts && int(vector) >= c.function.Vectors:
		return invalidVector
	}
	c.completions[id].set(c, completionRing{base: base, size: size, vector: uint16(vector), interrupts: interrupts, phase: true})
	return success
}

func (c *Controller) createSubmission(cmd *diskio.Command) uint32 {
	id, size, base, status := c.newQueue(cmd)
	completion := dword(cmd, 11) >> 16
	switch {
	case status != success:
		return status
	case c.submissions[id].ring.Load() != nil:
		return invalidQueue
	case !c.isIOQueue(completion) || !c.completions[completion].exists():
		return invalidCompletion
	}
	c.submissions[id].create(submissionRing{base, size, uint16(completion)})
	return success
}

func (c *Controller) deleteCompletion(cmd *diskio.Command) uint32 {
	id := dword(cmd, 10) & 0xFFFF
	if !c.isIOQueue(id) || !c.completions[id].exists() {
		return invalidQueue
	}
	for i := range c.submissions {
		if r := c.submissions[i].ring.Load(); r != nil && uint32(r.completion) == id {
			return queueInUse
		}
	}
	c.completions[id].set(c, completionRing{})
	return success
}

// deleteSubmission aborts the queue's commands without completions, as the specification allows,
// and ends when the disk accesses their data no more.
func (c *Controller) deleteSubmission(cmd *diskio.Command) diskio.Outcome {
	id := dword(cmd, 10) & 0xFFFF
	if !c.isIOQueue(id) {
		return finish(cmd, invalidQueue)
	}
	s := &c.submissions[id]
	if cmd.Kind != kindDeleting {
		if s.ring.Swap(nil) == nil {
			return finish(cmd, invalidQueue)
		}
		cmd.Kind = kindDeleting
		s.queue.Cancel()
	}
	if s.queue.Busy() {
		return diskio.Wait
	}
	return finish(cmd, success)
}

func (c *Controller) requestEvent(cmd *diskio.Command) diskio.Outcome {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.waiting == maxEventRequests {
		return finish(cmd, tooManyRequests)
	}
	c.requests[c.waiting] = le.Uint16(cmd.Raw[rawID:])
	c.waiting++
	return diskio.Forget
}

// Features (section 5.21.1). Those without a name here are kept, and have no effect.
const (
	featureRangeType   = 0x03 // not supported
	featureTemperature = 0x04
	featureWriteCache  = 0x06
	featureQueues      = 0x07
	featureVector      = 0x09
	featureEvents      = 0x0B
	features           = 0x0C
)

// feature is Get Features and Set Features.
func (c *Controller) feature(cmd *diskio.Command) diskio.Outcome {
	const save, otherThreshold = 1 << 31, 0x3F << 16
	id, v, set := dword(cmd, 10)&0xFF, dword(cmd, 11), cmd.Raw[rawOpcode] == opSetFeatures
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case id == 0 || id == featureRangeType || id >= features:
		return finish(cmd, invalidField)
	case set && dword(cmd, 10)&save != 0:
		return finish(cmd, notSaveable)
	case id == featureQueues && set && (v&0xFFFF == 0xFFFF || v>>16 == 0xFFFF):
		return finish(cmd, invalidField)
	case id == featureQueues:
		cmd.Value = uint32(len(c.submissions)-2) * 0x1_0001
	case id == featureVector:
		cmd.Value = v & 0xFFFF
	case id == featureTemperature && v&otherThreshold != 0:
	case !set:
		cmd.Value = c.features[id]
	case id == featureWriteCache:
		c.features[id] = v & 1
		c.writeThrough.Store(v&1 == 0)
		if v&1 == 0 {
			cmd.Op = block.Flush
			return diskio.Submit
		}
	default:
		c.features[id] = v
	}
	return finish(cmd, success)
}
