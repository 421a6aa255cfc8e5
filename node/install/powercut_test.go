package install

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/testkit/tier"
)

// powerSupply cuts the power of a server's disks at one change. It records all changes, so that it can take back those
// that were not stable, or all of them. The disks are too large to be copied for each cut.
type powerSupply struct {
	t *testing.T

	mu      sync.Mutex
	left    int // changes until the cut
	changes []recordedChange
}

type recordedChange struct {
	disk        block.Disk
	at          uint64
	old, landed []byte
	stable      bool
}

func (p *powerSupply) connect(d *faulty.Injector) {
	d.Before = func(r *block.Request) error { return p.pass(d.Disk, r) }
}

// pass carries out a request, unless the power is off.
func (p *powerSupply) pass(disk block.Disk, r *block.Request) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if r.Op != block.Read {
		p.left--
	}
	switch {
	case p.left <= 0:
		return block.ErrGone
	case r.Op == block.Read:
		return nil
	case r.Op == block.Flush:
		for i := range p.changes {
			c := &p.changes[i]
			c.stable = c.stable || c.disk == disk
		}
		return nil
	}
	c := recordedChange{disk: disk, at: r.Offset, old: make([]byte, r.Length), landed: make([]byte, r.Length), stable: r.FUA}
	copy(c.landed, bytes.Join(r.Pieces, nil))
	require.NoError(p.t, block.ReadAt(disk, c.old, c.at))
	require.NoError(p.t, block.WriteAt(disk, c.landed, c.at))
	p.changes = append(p.changes, c)
	return faulty.ErrSkip
}

func (p *powerSupply) cutAt(change int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.left = change
}

func (p *powerSupply) isOff() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.left <= 0
}

// keepOnly takes back the changes that are not selected.
func (p *powerSupply) keepOnly(selected func(recordedChange) bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range slices.Backward(p.changes) {
		require.NoError(p.t, block.WriteAt(c.disk, c.old, c.at))
	}
	p.changes = slices.DeleteFunc(p.changes, func(c recordedChange) bool { return !selected(c) })
	for _, c := range p.changes {
		require.NoError(p.t, block.WriteAt(c.disk, c.landed, c.at))
	}
}

// After each cut the node starts from its first disk with all its data, and repeating the command completes the mirror.
func TestPowerCutsWhileOneDiskBecomesAMirror(t *testing.T) {
	const never = 1 << 30
	onOneDisk(t, sector, func(s *server) {
		t, power := s.t, &powerSupply{t: s.t, left: never}
		shutDown := func() {
			require.NoError(t, s.Close())
			s.Node = nil
			time.Sleep(time.Minute)
		}
		shutDown()
		power.connect(s.disks[0])
		power.connect(s.disks[1])
		for cut := 1; ; cut += tier.Pick(97, 97, 1) {
			t.Log("cut at change", cut)
			s.boot(0, 1)
			power.cutAt(cut)
			err := s.replace("sdb", false)
			time.Sleep(30 * time.Second) // the copies are built
			if !power.isOff() {
				power.cutAt(never)
				require.NoError(t, err)
				s.requireCopies(2)
				return
			}
			shutDown()
			random := rand.New(rand.NewPCG(uint64(cut), 0))
			power.keepOnly(func(c recordedChange) bool { return c.stable || random.IntN(2) == 0 })
			power.cutAt(never)

			s.boot(0, 1)
			s.requireHas(1)
			time.Sleep(30 * time.Second)
			if err := s.replace("sdb", true); err != nil {
				require.ErrorIs(t, err, errBothDisks)
			}
			time.Sleep(30 * time.Second)
			s.awaitHealth()
			s.requireCopies(2)
			s.boot(1)
			s.requireHas(1)
			shutDown()
			power.keepOnly(func(recordedChange) bool { return false })
		}
	})
}
