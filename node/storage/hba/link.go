package hba

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ringo/drivers/scsi/ringdisk"
	"ringo/internal/scsiring"
	"ringo/storage/block"
	"ringo/storage/scsi"
)

const (
	// Timeouts of commands, in seconds. Reads and writes get a short one, since only Linux can abort a command that
	// another node's LUN reset has ended without a status.
	transferTimeout = 10
	commandTimeout  = 30
	// silence is how long a target may answer nothing while the adapter ends its commands.
	silence = 15 * time.Second
	// maxFailures is how many reads or writes the adapter may end, one after the other, without any answer.
	maxFailures = 3
	// disconnectGrace is how long Disconnect waits for commands to end. Then it has the driver VM restarted, which
	// stalls all LUNs of the card. Linux aborts a command at its timeout, and lpfc takes up to 60 s for that.
	disconnectGrace = (transferTimeout + 60 + 5) * time.Second
)

// Values of SPC-4 and SBC-3.
const (
	reserveOut, read16, write16 = 0x5f, 0x88, 0x8a
	register, registerIgnore    = 0, 6
	statusCheck, statusBusy     = 0x02, 0x08
	statusTaskAborted           = 0x40
)

// invalidField is the sense data ILLEGAL REQUEST, INVALID FIELD IN CDB.
var invalidField = []byte{0: 0x70, 2: 5, 7: 10, 12: 0x24, 17: 0}

var errPathFailed = errors.New("the path has failed")

// link implements scsi.Link. The lock of its session protects it.
type link struct {
	transport *transport
	portal    string
	nexus     *ringdisk.Nexus
	session   *scsi.Session
	drained   chan struct{} // closed when Serve has returned

	commands     [scsi.Slots]scsiring.Command
	sent         int // commands that a queue has
	writes       int // how many of them carry data to the target
	held         int // the slot of a REGISTER that waits for these, or -1
	resetting    bool
	lastReceived time.Time
	// Reads and writes that were in flight together count as one failure: one reset ends them all.
	failures int
	sentAt   [scsi.Slots]int // failures when each command was sent
}

func newLink(t *transport, portal string, n *ringdisk.Nexus) *link {
	l := &link{transport: t, portal: portal, nexus: n, drained: make(chan struct{}), held: -1, lastReceived: time.Now()}
	for slot := range l.commands {
		l.commands[slot].Done = func() { l.done(slot) }
	}
	return l
}

func (l *link) Group() int              { return 0 }
func (l *link) MaxTransfer() uint32     { return min(l.nexus.MaxTransfer, scsiring.MaxTransfer) &^ 4095 }
func (l *link) Ready() bool             { return l.held < 0 }
func (l *link) Room() int               { return 0 }
func (l *link) LastReceived() time.Time { return l.lastReceived }
func (l *link) Logout()                 { l.session.Fail(block.ErrGone) }

// Abort leaves the command to its timeout.
func (l *link) Abort(int) {}

func (l *link) Attach(s *scsi.Session) {
	l.session = s
	l.transport.mu.Lock()
	defer l.transport.mu.Unlock()
	l.transport.links[l.portal] = l
}

func (l *link) Serve() {
	defer close(l.drained)
	s := l.session
	defer context.AfterFunc(l.nexus.Life, func() { s.End(errNoPath) })()
	go l.tick()
	var next scsi.Command
	batch := make([]int, 0, scsi.Slots)
	s.Lock()
	for s.Err() == nil {
		answered := false
		for batch = batch[:0]; ; {
			if l.held >= 0 && l.writes == 0 {
				batch, answered = l.release(batch), true
			} else if !s.Next(&next) {
				break
			} else if l.prepare(&next) {
				batch = l.add(batch, next.Slot)
			} else {
				answered = true
			}
		}
		if len(batch) == 0 && !answered {
			s.Wait()
			continue
		}
		s.Unlock() // Submit copies the data
		for _, slot := range batch {
			l.nexus.Queues[slot%len(l.nexus.Queues)].Submit(&l.commands[slot])
		}
		s.Lock()
	}
	if l.held >= 0 {
		s.Aborted(l.held)
	}
	s.Withdraw()
	s.Unlock()

	s.Lock()
	for l.sent > 0 {
		s.Wait()
	}
	s.Unlock()
}

func (l *link) tick() {
	for {
		select {
		case <-l.session.Gone():
			return
		case now := <-time.After(scsi.RegistryTimeouts.NopInterval):
			l.session.Lock()
			l.session.Tick(now)
			l.session.Unlock()
		}
	}
}

// prepare makes the request for a command, and reports whether it is to be sent now.
func (l *link) prepare(from *scsi.Command) bool {
	op, c := from.CDB[0], &l.commands[from.Slot]
	if from.Length > l.MaxTransfer() { // a long REPORT LUNS
		l.session.Complete(from.Slot, statusCheck, invalidField, 0)
		return false
	}
	lengths := [8]uint8{6, 10, 10, 16, 16, 12, 16, 16} // by the group code
	c.Request = scsiring.Request{Op: scsiring.OpDataIn, Path: l.nexus.ID, CDB: from.CDB, CDBLength: lengths[op>>5], Length: from.Length, Timeout: commandTimeout}
	c.Pieces, c.Skip, c.Clear = from.Pieces, from.Skip, op != read16
	if from.Write {
		c.Op = scsiring.OpDataOut
	} else if from.Length == 0 {
		c.Op = scsiring.OpNoData
	}
	if op == read16 || op == write16 {
		c.Timeout = transferTimeout
	}
	if op == reserveOut && (from.CDB[1] == register || from.CDB[1] == registerIgnore) {
		l.held = from.Slot
		return false
	}
	return true
}

func (l *link) add(batch []int, slot int) []int {
	l.sentAt[slot] = l.failures
	l.sent++
	if l.commands[slot].Op == scsiring.OpDataOut {
		l.writes++
	}
	return append(batch, slot)
}

// release sends the held REGISTER. If an earlier link has lost a write, it resets the LUN instead, and the
// command gets BUSY meanwhile.
func (l *link) release(batch []int) []int {
	slot := l.held
	l.held = -1
	if l.transport.lossOn(l.portal) == nil {
		return l.add(batch, slot)
	}
	if !l.resetting {
		l.resetting = true
		go func() {
			if err := l.reset(); err != nil {
				l.session.End(fmt.Errorf("a lost write may still be executed: %w", err))
			}
		}()
	}
	l.session.Complete(slot, statusBusy, nil, 0)
	return batch
}

// done receives the reply to a command.
func (l *link) done(slot int) {
	s, c := l.session, &l.commands[slot]
	r, write := &c.Reply, c.Op == scsiring.OpDataOut
	s.Lock()
	defer s.Unlock()
	c.Pieces = nil
	l.sent--
	if write {
		l.writes--
	}
	switch r.Outcome {
	case scsiring.Answered:
		l.lastReceived, l.failures = time.Now(), 0
		s.Complete(slot, r.Status, r.Sense[:r.SenseLength], c.Length-r.Residual)
	case scsiring.Busy:
		s.Complete(slot, statusBusy, nil, 0)
	case scsiring.Failed:
		if op := c.CDB[0]; (op == read16 || op == write16) && l.sentAt[slot] == l.failures {
			l.failures++
		}
		if time.Since(l.lastReceived) >= silence {
			s.Fail(fmt.Errorf("%w for %v", scsi.ErrNoResponse, silence))
		} else if l.failures == maxFailures {
			s.Fail(fmt.Errorf("%w: the adapter ends its commands (code %d)", errPathFailed, r.Detail))
		}
		s.Complete(slot, statusTaskAborted, nil, 0)
	default:
		s.Fail(errPathFailed)
		if r.Outcome == scsiring.Lost && write {
			l.transport.recordLoss(l.portal, l.nexus) // and it stays in its slot
		} else {
			s.Aborted(slot)
		}
	}
	if l.held >= 0 || s.Err() != nil || s.Pending() {
		s.Wake()
	}
}

func (l *link) Reset() <-chan error {
	answer := make(chan error, 1)
	go func() { answer <- l.reset() }()
	return answer
}

func (l *link) reset() error {
	err := l.transport.reset(l.nexus)
	l.session.Lock()
	defer l.session.Unlock()
	if err == nil {
		l.session.ResetDone()
	} else if errors.Is(err, errPathFailed) {
		l.session.Fail(err)
	}
	return err
}

// Drop has the driver VM restarted if the commands of a Disconnect do not return. Otherwise their timeouts
// bound the wait.
func (l *link) Drop() {
	if !errors.Is(l.session.Err(), block.ErrUnanswered) {
		return
	}
	go func() {
		select {
		case <-l.drained:
		case <-time.After(disconnectGrace):
			c := &l.transport.config
			l.nexus.Queues[0].Fail(fmt.Errorf("it does not return the commands for LUN %s/%d", c.SAN, c.LUN))
		}
	}()
}
