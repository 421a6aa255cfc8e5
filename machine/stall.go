package machine

import "sync"

// DiskStall keeps the vCPUs from running while the devices go on. Any thread may call its methods, which do not wait.
type DiskStall interface {
	// Begin begins or prolongs the stall. It ends by itself after diskerror.MaxSilence.
	Begin()
	// BeginNow is Begin for the thread of a vCPU, which then does not enter the guest again.
	BeginNow()
	End()
	IsActive() bool
}

// sharedStall is a DiskStall that lasts until each of its owners has ended it.
type sharedStall struct {
	stall DiskStall // may be nil

	mu     sync.Mutex
	owners uint32 // a bit for each that has begun it
}

// fullDisks is the owner that all disks share. A PVSCSI adapter's number is its slot.
const fullDisks = 0

// stallOwner is one reason for a sharedStall.
type stallOwner struct {
	shared *sharedStall
	bit    uint32
}

func (s *sharedStall) owner(number int) stallOwner { return stallOwner{s, 1 << number} }

func (o stallOwner) Begin()    { o.begin(DiskStall.Begin) }
func (o stallOwner) BeginNow() { o.begin(DiskStall.BeginNow) }

func (o stallOwner) begin(how func(DiskStall)) {
	s := o.shared
	if s.stall == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.stall.IsActive() { // it has ended by itself, for all owners
		s.owners = 0
	}
	s.owners |= o.bit
	how(s.stall)
}

func (o stallOwner) End() {
	s := o.shared
	s.mu.Lock()
	defer s.mu.Unlock()
	s.owners &^= o.bit
	if s.owners == 0 && s.stall != nil {
		s.stall.End()
	}
}
