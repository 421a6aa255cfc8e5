package overcommit

import (
	"context"
	"fmt"
	"sync"
	"time"

	"ringo/memory/budget"
	"ringo/storage/block"
	"ringo/storage/swap"
)

// openTime bounds the opening of the swap, which a start may wait for.
const openTime = 20 * time.Second

// swapDevice is the node's swap. Only the holder of Manager.admitting opens and closes it.
type swapDevice struct {
	env  *Env
	heap *budget.Account

	mu     sync.Mutex // guards what follows
	name   string     // of the last attempt
	disk   block.Disk
	device *swap.Device // nil unless it is open
	err    error        // why it is not
}

// open follows the settings, unless VMs depend on what is open.
func (s *swapDevice) open(want Settings, inUse bool) {
	s.mu.Lock()
	done := s.device != nil && (inUse || s.name == want.Swap)
	s.mu.Unlock()
	if done {
		return
	}
	s.close()
	var disk block.Disk
	var device *swap.Device
	var err error
	if want.Swap != "" {
		disk, device, err = s.attach(want)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.name, s.disk, s.device, s.err = want.Swap, disk, device, err
}

func (s *swapDevice) attach(want Settings) (block.Disk, *swap.Device, error) {
	ctx, cancel := context.WithTimeout(s.env.Life, openTime)
	defer cancel()
	disk, err := s.env.OpenSwap(ctx)
	if err != nil {
		return nil, nil, err
	}
	device, err := swap.Open(disk, want.Node, want.SwapSAN)
	if err != nil {
		_ = disk.Close() // nothing was written that matters
		return nil, nil, err
	}
	s.heap.Force(swap.BufferBytes)
	s.env.Log.Infof("swap: %s on %s", mib(device.Size()), want.Swap)
	return disk, device, nil
}

func (s *swapDevice) close() {
	s.mu.Lock()
	disk := s.disk
	s.disk, s.device = nil, nil
	s.mu.Unlock()
	if disk != nil {
		_ = disk.Close() // its content is of no use any more
		s.heap.Give(swap.BufferBytes)
	}
}

// get is nil unless the swap is open.
func (s *swapDevice) get() *swap.Device {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.device
}

// busy tells whether the swap works, and has no buffer for a further write.
func (s *swapDevice) busy() bool {
	d := s.get()
	return d != nil && d.Busy()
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
	switch {
	case s.err != nil:
		return fmt.Errorf("node.swap: %s cannot be used: %w", s.name, s.err)
	case s.device == nil:
		return nil
	}
	if err := s.device.Problem(); err != nil {
		return fmt.Errorf("node.swap: %s fails: %w", s.name, err)
	}
	return nil
}
