package scsi

import (
	"fmt"

	"ringo/devices/diskio"
	"ringo/devices/scsi/mmc"
	"ringo/devices/scsi/sense"
	"ringo/storage/block"
)

// ChangeMedium puts a medium into a CD drive, or empties it for nil. Any goroutine may call it. A command that was
// executed before may still go to the old medium, which the caller closes.
func (b *Bus) ChangeMedium(a Address, medium block.Disk) error {
	u := b.find(a)
	if u == nil || u.drive == nil {
		return fmt.Errorf("%w: there is no CD drive at %v", ErrUnit, a)
	}
	size := sizeOf(medium)
	u.mu.Lock()
	former := u.backend.Swap(&diskio.Backend{Disk: medium}).Disk
	u.drive.Change(size)
	u.mu.Unlock()
	if former != nil { // it may hang, and a pause no longer reaches it
		b.abort(former)
	}
	return nil
}

// OnFormerMedium sets how the controller aborts its requests to a medium that was replaced.
func (b *Bus) OnFormerMedium(abort func(block.Disk)) { b.abort = abort }

// Ejected reports whether the guest has ejected the medium that was last put into a CD drive.
func (b *Bus) Ejected(a Address) bool {
	u := b.find(a)
	return u != nil && u.ejected()
}

func (u *Unit) ejected() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.drive != nil && u.drive.Ejected()
}

// Resume reminds of the media that the guest has ejected.
func (b *Bus) Resume() {
	for _, u := range b.all() {
		if u.onEject != nil && u.ejected() {
			u.onEject()
		}
	}
}

func (u *Unit) executeMMC(t *Task, r *block.Request) Outcome {
	u.mu.Lock()
	reply := u.drive.Execute(t.CDB[:], t.scratch[:0])
	t.Backend = u.backend.Load() // under mu, so that it is the medium for which the blocks were checked
	u.mu.Unlock()
	if reply.Ejected && u.onEject != nil {
		u.onEject()
	}
	switch {
	case reply.Sense != sense.None:
		return t.fail(reply.Sense)
	case reply.Count == 0:
		return t.answer(reply.Data, len(reply.Data))
	}
	return t.move(r, block.Read, uint64(reply.First)*mmc.BlockSize, uint64(reply.Count)*mmc.BlockSize)
}
