package drivervm

import (
	"cmp"
	"slices"
	"sync"

	"ringo/drivers/scsi/ringdisk"
	"ringo/machine"
	"ringo/node/log"
	"ringo/storage/block"
)

// maxSCSIQueues bounds the queues of a VM, which has one for each vCPU. They share its buffers.
const maxSCSIQueues = 4

// Disks is the Service of a VM's storage controllers.
type Disks struct {
	vm    *VM
	card  *ringdisk.Card
	added func(block.Disk)
	run   *ringdisk.Run // nil if the current run has no disks
	// unsafe says that a card that was not reset may still have commands of an earlier run.
	unsafe bool

	mu      sync.Mutex
	early   []*ringdisk.Disk // of the first scan, until it has ended
	scanned bool
}

// NewDisks returns the disk service of a driver VM. added is called once for each disk. The disks of the first scan
// come in the order of their addresses, so that their names do not depend on timing.
func NewDisks(v *VM, fabric *ringdisk.Fabric, added func(block.Disk)) *Disks {
	s := &Disks{vm: v, added: added}
	s.card = ringdisk.NewCard(ringdisk.Config{
		Name: v.Devices[0].Address, Queues: min(v.VCPUs, maxSCSIQueues), Found: s.add, Fabric: fabric,
		Log: func(format string, args ...any) { v.Logf(log.LevelWarn, format, args...) },
	})
	return s
}

func (s *Disks) add(d *ringdisk.Disk) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.scanned {
		s.added(d)
	} else {
		s.early = append(s.early, d)
	}
}

// Prepare implements Service.
func (s *Disks) Prepare(r *Run, b *machine.Backends) error {
	s.run = nil
	if s.unsafe {
		s.endScan()
		return nil
	}
	run := s.card.Start(r.Fail)
	s.run, b.SCSIRings = run, run.Queues
	go func() {
		select {
		case <-run.Scanned():
			if r.Context().Err() == nil {
				s.endScan()
			}
		case <-r.Context().Done():
		}
	}()
	return nil
}

func (s *Disks) endScan() {
	s.mu.Lock()
	defer s.mu.Unlock()
	slices.SortFunc(s.early, func(a, b *ringdisk.Disk) int { // of two numbers the shorter is less
		return cmp.Or(cmp.Compare(len(a.Name()), len(b.Name())), cmp.Compare(a.Name(), b.Name()))
	})
	for _, d := range s.early {
		s.added(d)
	}
	s.early, s.scanned = nil, true
}

// Scanned implements Scanner.
func (s *Disks) Scanned() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.scanned
}

// Ended implements Service.
func (s *Disks) Ended(_ *Run, reset bool) {
	if s.run == nil {
		return
	}
	if reset {
		s.run.Close()
	} else {
		s.unsafe = s.run.Abandon()
	}
	if s.unsafe {
		s.vm.Logf(log.LevelError, "its card was not reset and may still execute old writes, so its disks are not used until the node restarts")
	}
}
