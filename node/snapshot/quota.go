package snapshot

import (
	"fmt"
	"strings"

	"ringo/api/errcode"
	"ringo/node/storage"
	"ringo/storage/block"
)

// ErrQuota says that a snapshot would take more of a pool than its user may.
var ErrQuota = errcode.Conflict.New("only an administrator may take this snapshot", "ask one to delete snapshots or to enlarge the pool")

// The limits of a user who has only some VMs.
const (
	maxPerVM = 16
	// poolShare is the fraction of a pool that the checkpoints of all these VMs may take.
	poolShare = 4
)

// Quota limits the snapshots of a user who cannot delete any, so that other VMs keep their space.
type Quota struct {
	// Own reports whether a VM is one of the user's; it is nil if all are.
	Own func(vm string) bool
}

// limit refuses a planned snapshot that is beyond the quota, which may be nil. Otherwise it returns the pool
// for the checkpoint, whose size is known only once it is written.
func (q *Quota) limit(t *taking, home *storage.NamedStore) (storage.Store, error) {
	if q == nil {
		return home, nil
	}
	for p := range t.pairs {
		if err := checkMark(p); err != nil {
			return nil, err
		}
	}
	check := func() error { return checkMark(home) }
	if q.Own != nil {
		counts, taken := t.manager.countCheckpoints(home.Name, q.Own)
		if n := counts[t.about.VM]; n >= maxPerVM {
			return nil, fmt.Errorf("%w: the VM has %d already", ErrQuota, n)
		}
		all, before := home.Space()
		check = func() error {
			if _, free := home.Space(); taken+before-min(free, before) > all/poolShare {
				return fmt.Errorf("%w: the snapshots of the user's VMs would take more than %d %% of the pool", ErrQuota, 100/poolShare)
			}
			return checkMark(home)
		}
	}
	return limitedStore{home, check}, check()
}

// checkMark fails if a pool is past its warning mark.
func checkMark(p storage.Store) error {
	if storage.Shortage(p.Space()).Kind != "" {
		return fmt.Errorf("%w: the pool would be almost full", ErrQuota)
	}
	return nil
}

// limitedStore is a pool that gives a checkpoint up as soon as check fails.
type limitedStore struct {
	storage.Store
	check func() error
}

// Keep implements storage.Store.
func (s limitedStore) Keep(name string, size uint64, fill func(block.Disk) error) error {
	return s.Store.Keep(name, size, func(d block.Disk) error { return fill(limitedDisk{d, s.check}) })
}

type limitedDisk struct {
	block.Disk
	check func() error
}

// Submit implements block.Disk.
func (d limitedDisk) Submit(queue int, batch []*block.Request) {
	err := d.check()
	if err == nil {
		d.Disk.Submit(queue, batch)
		return
	}
	for _, r := range batch {
		r.Finish(err, false)
	}
}

// countCheckpoints counts the snapshots that users have taken of some VMs, and their checkpoints' bytes in one pool.
func (m *Manager) countCheckpoints(in string, own func(vm string) bool) (counts map[string]int, taken uint64) {
	counts = map[string]int{}
	for _, c := range m.checkpoints() {
		if !strings.Contains(c.name, "+") && (counts[c.vm] > 0 || own(c.vm)) {
			counts[c.vm]++
			if c.pool.Name == in {
				taken += c.Used
			}
		}
	}
	return counts, taken
}
