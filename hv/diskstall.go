package hv

import (
	"sync/atomic"

	"ringo/devices"
	"ringo/devices/diskerror"
	"ringo/vcpu"
)

// diskStall keeps the vCPUs from running while a request is held for lack of space. The driver of an NVMe or SATA
// disk would time the request out, and fail it after a few attempts. A PVSCSI adapter also stalls them during a reset.
//
// Unlike a pause, a stall leaves the devices running, so their retries find out when there is room. It is not part of
// the VM's state: after a migration, the first failed retry begins another.
type diskStall struct {
	ended atomic.Pointer[chan struct{}] // nil unless it is active
	// A timer kicks the vCPUs, because a disk's driver may call Begin while the board is being closed.
	kick, expiry devices.Timer
	kickAll      func()
}

func (b builder) addDiskStall() {
	s := &b.diskStall
	s.expiry = b.clock.NewTimer(s.End)
	s.kickAll = func() {
		for _, c := range b.present() {
			c.area.Request.Or(vcpu.RequestExit)
			c.v.Kick()
		}
	}
	s.kick = b.clock.NewTimer(s.kickAll)
}

// Begin implements machine.DiskStall.
func (s *diskStall) Begin() {
	ended := make(chan struct{})
	if s.ended.CompareAndSwap(nil, &ended) {
		s.kick.Reset(0)
	}
	s.expiry.Reset(diskerror.MaxSilence)
}

// BeginNow implements machine.DiskStall.
func (s *diskStall) BeginNow() {
	s.Begin()
	s.kickAll()
}

// End implements machine.DiskStall.
func (s *diskStall) End() {
	if ended := s.ended.Swap(nil); ended != nil {
		close(*ended)
	}
}

// IsActive implements machine.DiskStall.
func (s *diskStall) IsActive() bool { return s.ended.Load() != nil }
