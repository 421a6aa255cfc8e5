package overcommit

import (
	"fmt"
	"sync"
	"time"

	"ringo/internal/oplock"
	"ringo/internal/wait"
	"ringo/memory"
	"ringo/memory/budget"
	"ringo/storage/block"
	"ringo/storage/swap"
)

const (
	swapCheckTime = 2 * time.Second
	// swapRetryTime passes between two attempts to open the same swap.
	swapRetryTime = 10 * time.Second
	// swapWaitTime is how long the admission of a VM waits for the first attempt.
	swapWaitTime = 30 * time.Second
)

// swapDevice is the node's swap.
type swapDevice struct {
	env     *Env
	heap    *budget.Account
	records memory.PageAllocator

	opening oplock.Mutex // held to open or close it; guards the next two fields
	tried   time.Time
	awaited *block.Deferred // after a live restart, until the disk is open again

	mu     sync.Mutex // guards what follows
	name   string     // of the last attempt
	disk   block.Disk
	device *swap.Device // nil unless it is open
	err    error        // why it is not
	areas  int
}

// open follows the settings, unless VMs depend on what is open.
func (s *swapDevice) open() {
	s.opening.Lock()
	defer s.opening.Unlock()
	want := s.env.Settings()
	if s.awaited != nil && s.awaited.IsAwaited() && s.settled(want) {
		s.reopen(want)
		return
	}
	switch settled := s.settled(want); {
	case s.env.Life.Err() != nil, settled && time.Since(s.tried) < swapRetryTime:
		return
	case !s.detach(func() bool { return !settled && s.areas == 0 }):
		return
	}
	var disk block.Disk
	var device *swap.Device
	var err error
	if want.Swap != "" {
		disk, device, err = s.attach(want)
	}
	s.tried = time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.name = want.Swap
	s.disk = disk
	s.device = device
	s.err = err
}

// expect lets the VMs of a live restart have their areas before the disk is open. All their pages are resident.
func (s *swapDevice) expect(info *block.Info) {
	s.opening.Lock()
	defer s.opening.Unlock()
	want := s.env.Settings()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.name = want.Swap
	if info == nil || want.Swap == "" {
		return
	}
	s.awaited = block.NewDeferred(*info)
	s.disk, s.device = s.awaited, swap.New(s.awaited, want.SwapSAN)
	s.heap.Force(swap.BufferBytes)
}

// reopen gives the awaited swap its disk. The caller holds opening.
func (s *swapDevice) reopen(want Settings) {
	if time.Since(s.tried) < swapRetryTime || want.Swap == "" {
		return
	}
	disk, err := want.OpenSwap()
	if err == nil {
		if err = swap.Claim(disk, want.Node); err != nil {
			_ = disk.Close() // nothing was written that matters
		} else {
			err = s.awaited.Attach(block.NewHandle(disk, false, disk.Close))
		}
	}
	s.tried = time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = err
}

// settled reports whether the settings were tried, or cannot be applied yet.
func (s *swapDevice) settled(want Settings) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.name == want.Swap || s.areas > 0
}

// await waits until new settings were tried. It does not open the swap itself: that takes the lock of
// the node's settings, whose holder may wait for the VM that is being started.
func (s *swapDevice) await() {
	for end := time.Now().Add(swapWaitTime); !s.settled(s.env.Settings()) && time.Now().Before(end); {
		if !wait.Sleep(s.env.Life, 20*time.Millisecond) {
			return
		}
	}
}

func (s *swapDevice) attach(want Settings) (block.Disk, *swap.Device, error) {
	disk, err := want.OpenSwap()
	if err != nil {
		return nil, nil, err
	}
	device, err := swap.Open(disk, want.Node, want.SwapSAN)
	if err != nil {
		_ = disk.Close() // nothing was written that matters
		return nil, nil, fmt.Errorf("node.swap: %s cannot be used: %w", want.Swap, err)
	}
	s.heap.Force(swap.BufferBytes)
	s.env.Log.Infof("swap: %s on %s", mib(device.Size()), want.Swap)
	return disk, device, nil
}

// detach closes the swap if may, which is called with mu held, allows it. It reports whether the swap is closed.
func (s *swapDevice) detach(may func() bool) bool {
	s.mu.Lock()
	disk := s.disk
	if disk == nil || !may() {
		s.mu.Unlock()
		return disk == nil
	}
	s.disk, s.device = nil, nil
	s.mu.Unlock()
	_ = disk.Close() // its content is of no use any more
	s.heap.Give(swap.BufferBytes)
	return true
}

func (s *swapDevice) close() {
	s.opening.Lock()
	defer s.opening.Unlock()
	s.detach(func() bool { return true })
}

// newArea is nil unless the swap is open.
func (s *swapDevice) newArea() *swap.Area {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.device == nil {
		return nil
	}
	s.areas++
	return s.device.NewArea(s.records)
}

// closeArea takes a result of newArea.
func (s *swapDevice) closeArea(a *swap.Area) {
	if a != nil {
		a.Close()
		s.mu.Lock()
		defer s.mu.Unlock()
		s.areas--
	}
}

// get is nil unless the swap is open.
func (s *swapDevice) get() *swap.Device {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.device
}

// busy reports whether the swap works, and has no buffer for a further write.
func (s *swapDevice) busy() bool {
	d := s.get()
	return d != nil && d.Busy()
}

// moving reports whether the swap's writes are likely to end soon.
func (s *swapDevice) moving() bool {
	d := s.get()
	return d != nil && d.Moving()
}

func (s *swapDevice) size() uint64 {
	if d := s.get(); d != nil {
		return d.Size()
	}
	return 0
}

// problem says why the swap cannot be opened, or fails.
func (s *swapDevice) problem() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.device == nil || s.err != nil {
		return s.err
	}
	if err := s.device.Problem(); err != nil {
		return fmt.Errorf("node.swap: %s fails: %w", s.name, err)
	}
	return nil
}
