package node

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"ringo/api/bundle"
	"ringo/storage/block"
	"ringo/storage/qos"
)

// limiter holds a disk to the limits of its definition; nil if there are none.
func limiter(disk block.Disk, d *bundle.Disk) *qos.Limiter {
	if d.IOPS == 0 && d.Rate == 0 {
		return nil
	}
	return qos.NewLimiter(disk, qos.Limits{IOPS: uint64(d.IOPS), Bytes: d.Rate, Burst: cmp.Or(d.Burst, bundle.DefaultBurst)})
}

// share charges a handle's requests to a user's share of the host disk that it lies on.
func (s *drives) share(h *block.Handle, host block.Disk, user string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.shares == nil {
		s.shares = map[block.Disk]*qos.Device{}
	}
	if s.shares[host] == nil {
		s.shares[host] = qos.NewDevice()
	}
	h.Interpose(func(d block.Disk) block.Disk { return s.shares[host].Join(user, d) })
}

// hostDiskOf gives the disk of the machine under a volume that is open.
func (s *drives) hostDiskOf(volume string) block.Disk {
	name, _, _ := strings.Cut(volume, "/")
	p, _ := s.pool(name) // pools are never removed
	return p.on          // set once, when the pool was opened
}

// Throttled is for how long a VM's disk requests have waited since its last start.
type Throttled struct {
	Limits time.Duration // for iops and rate, summed over its disks
	Shares time.Duration // for its share, summed over the host's disks
}

// Throttled tells that of a VM that is on.
func (vm *VM) Throttled() (t Throttled) {
	vm.mu.Lock()
	limiters := vm.limiters
	vm.mu.Unlock()
	for _, l := range limiters {
		t.Limits += l.Throttled()
	}
	s := &vm.node.drives
	s.mu.Lock()
	devices := slices.Collect(maps.Values(s.shares))
	s.mu.Unlock()
	for _, d := range devices {
		t.Shares += d.Throttled(userOf(vm.Name()))
	}
	return t
}
