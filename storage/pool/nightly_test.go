package pool

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/internal/oplock"
	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/ram"
	"ringo/testkit/tier"
)

// jitter starts each request after a random time, which now and then is as long as many commits.
type jitter struct{ block.Disk }

func (d *jitter) Submit(queue int, batch []*block.Request) {
	for _, r := range batch {
		delay := 1 + rand.N(100*time.Microsecond)
		if rand.N(40) == 0 {
			delay *= 100
		}
		time.AfterFunc(delay, func() { d.Disk.Submit(queue, []*block.Request{r}) })
	}
}

// A volume of the nightly test is a row of cells of three sectors, so that they share granules and
// cross their borders. Each cell has one user, whose stamps rise.
const (
	nightlyUsers = 3
	cellBytes    = 3 * 512
	nightlyCells = 6 * wide / cellBytes
)

// stamps has the least or the greatest stamp that each cell may have.
type stamps [nightlyCells]uint32

// bounds is what a volume or a snapshot may hold.
type bounds struct{ least, most stamps }

// verify checks the sectors of a volume from a cell on. Zeroes are stamp 0.
func (b *bounds) verify(name string, first int, data []byte) error {
	for at := 0; at < len(data); at += 512 {
		cell, stamp := first+at/cellBytes, binary.LittleEndian.Uint32(data[at:])
		if stamp < b.least[cell] || stamp > b.most[cell] || string(data[at:][:512]) != string(stamped(name, cell, stamp)[:512]) {
			return fmt.Errorf("cell %d of %s begins with %x, not with a stamp from %d to %d", cell, name, data[at:][:8], b.least[cell], b.most[cell])
		}
	}
	return nil
}

func stamped(name string, cell int, stamp uint32) []byte {
	data := make([]byte, cellBytes)
	for at := 0; at < len(data) && stamp != 0; at += 512 {
		binary.LittleEndian.PutUint32(data[at:], stamp)
		data[at+4], data[at+5] = name[0], byte(cell)
	}
	return data
}

// nightly is a pool whose volumes are in use while their snapshots come and go.
type nightly struct {
	*testing.T
	pool    *Pool
	failing bool // some requests fail
	over    atomic.Bool

	mu      sync.Mutex
	durable map[string]*bounds // the volumes, and the snapshots that must exist
}

// tolerates reports whether there is an error, and fails the test if it has no excuse.
func (n *nightly) tolerates(err error) bool {
	if err != nil && !errors.Is(err, block.ErrNoSpace) && (!n.failing || !errors.Is(err, block.ErrMedium)) {
		n.Error(err)
	}
	return err != nil
}

func (n *nightly) locked(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
}

// use reads, writes and flushes the cells of one user. live is the volume without a power cut.
func (n *nightly) use(d *Disk, user int, live *bounds, pause *oplock.Mutex) {
	name := d.volume.name
	for data := make([]byte, cellBytes); !n.over.Load(); time.Sleep(rand.N(2 * time.Millisecond)) {
		cell, flushes := user+nightlyUsers*rand.N(nightlyCells/nightlyUsers), rand.N(6) == 0
		pause.Lock()
		if !n.tolerates(block.ReadAt(d, data, uint64(cell*cellBytes))) {
			if err := live.verify(name, cell, data); err != nil {
				n.Error(err)
			}
		}
		live.most[cell]++
		n.locked(func() { n.durable[name].most[cell] = live.most[cell] })
		w := transfer(block.Write, stamped(name, cell, live.most[cell]), uint64(cell*cellBytes))
		w.FUA = rand.N(6) == 0
		if !n.tolerates(block.Do(d, w)) {
			live.least[cell] = live.most[cell]
			if w.FUA {
				n.locked(func() { n.durable[name].least[cell] = live.least[cell] })
			}
		}
		if flushes && !n.tolerates(block.Sync(d)) {
			for cell := user; cell < nightlyCells; cell += nightlyUsers {
				n.locked(func() { n.durable[name].least[cell] = live.least[cell] })
			}
		}
		pause.Unlock()
	}
}

// run uses a volume, and keeps up to three snapshots of it.
func (n *nightly) run(d *Disk) {
	var users sync.WaitGroup
	var pauses [nightlyUsers]oplock.Mutex
	name, live := d.volume.name, new(bounds)
	for user := range pauses {
		users.Go(func() { n.use(d, user, live, &pauses[user]) })
	}
	defer users.Wait()
	for ; !n.over.Load(); time.Sleep(rand.N(15 * time.Millisecond)) {
		snapshot, exists := fmt.Sprint(name, "@", rand.N(3)), false
		n.locked(func() { delete(n.durable, snapshot) })
		n.pool.meta.locked(func() { exists = n.pool.meta.state.byName(snapshot) != nil })
		if exists {
			n.tolerates(n.pool.Delete(snapshot))
			continue
		}
		for i := range pauses {
			pauses[i].Lock()
		}
		c, err := n.pool.Capture(Pair{name, snapshot})
		captured := *live
		for i := range pauses {
			pauses[i].Unlock()
		}
		time.Sleep(rand.N(3 * time.Millisecond))
		if !n.tolerates(err) && !n.tolerates(c.Commit()) {
			n.locked(func() { n.durable[snapshot] = &captured })
		}
	}
}

// verify opens what a power cut would leave now.
func (n *nightly) verify(k poolKind, below *faulty.Disk) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	p, err := k.open(ram.NewBytes(below.AfterCut(), false))
	if err != nil {
		return err
	}
	p.trimmed()
	got := read(n.T, p)
	for _, name := range slices.Sorted(maps.Keys(n.durable)) {
		if got[name] == nil {
			return fmt.Errorf("%s is lost", name)
		}
		err = cmp.Or(err, n.durable[name].verify(name, 0, got[name]))
	}
	return err
}

// Writes, merges, commits and rewrites of the journal overlap, on a disk that is slow, often full, and
// may fail. A power cut at any moment leaves all that was flushed.
func TestNightlySnapshots(t *testing.T) {
	eachKind(t, func(t *testing.T, k poolKind) {
		for round := range tier.Pick(4, 200, 2000) {
			synctest.Test(t, func(t *testing.T) {
				var failing atomic.Bool
				below := faulty.New(k.empty(t, 5*small/4), faulty.Options{Plain: round%2 == 0, Seed: rand.Uint64(), Fail: func(*block.Request) error {
					if failing.Load() && rand.N(50) == 0 {
						return block.ErrMedium
					}
					return nil
				}})
				n := &nightly{T: t, pool: k.mustOpen(t, &jitter{below}), failing: round%3 == 1, durable: map[string]*bounds{"a": {}, "b": {}}}
				p := n.pool
				p.commits.backgroundFrom = 0
				_, free := p.Space()
				ballast := int(free) - (14+round%4*5)*wide
				content{}.apply(t, p, fresh("a", nightlyCells*cellBytes), fresh("b", nightlyCells*cellBytes), fresh("ballast", ballast), write("ballast", 1, 0, ballast))
				disks := []*Disk{use(t, p, "a"), use(t, p, "b")}
				failing.Store(n.failing)
				var all sync.WaitGroup
				for _, d := range disks {
					all.Go(func() { n.run(d) })
				}
				for i := 0; i < 30 && !t.Failed(); i++ {
					time.Sleep(rand.N(20 * time.Millisecond))
					if err := n.verify(k, below); err != nil {
						t.Error("after a power cut:", err)
					}
				}
				n.over.Store(true)
				all.Wait()
				failing.Store(false)
				time.Sleep(time.Second)
				require.NoError(t, errors.Join(disks[0].Close(), disks[1].Close()))
				p.check(t)
				require.NoError(t, p.Close())
				require.NoError(t, n.verify(k, below))
			})
		}
	})
}
