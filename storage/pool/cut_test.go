package pool

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/ram"
	"ringo/testkit/tier"
)

// content is what the volumes hold, by their names.
type content map[string][]byte

// step does something to a pool and to what is expected of it.
type step func(p *Pool, c content) error

func put(name string, b byte, at, n int, op block.Op) step {
	return func(p *Pool, c content) error {
		c[name] = bytes.Clone(c[name])
		copy(c[name][at:], fill(b, n))
		d, err := p.Volume(name)
		if err != nil {
			return err
		}
		defer d.Close()
		r := &block.Request{Op: op, Offset: uint64(at), Length: uint64(n), Unmap: true}
		if op == block.Write {
			r.Pieces = [][]byte{fill(b, n)}
		}
		if err := block.Do(d, r); err != nil {
			return err
		}
		return block.Sync(d)
	}
}

func fresh(name string, size int) step {
	return func(p *Pool, c content) error {
		c[name] = make([]byte, size)
		return p.Create(name, uint64(size))
	}
}

func remove(name string) step {
	return func(p *Pool, c content) error {
		delete(c, name)
		return p.Delete(name)
	}
}

func resize(name string, size int) step {
	return func(p *Pool, c content) error {
		c[name] = append(bytes.Clone(c[name][:min(size, len(c[name]))]), make([]byte, max(0, size-len(c[name])))...)
		return p.Resize(name, uint64(size))
	}
}

// snapshot makes the next snapshots of volumes.
func snapshot(names ...string) step {
	return func(p *Pool, c content) error {
		var list []Pair
		for _, name := range names {
			s := name + "@1"
			if c[s] != nil {
				s = name + "@2"
			}
			c[s] = c[name]
			list = append(list, Pair{name, s})
		}
		return p.Snapshot(list...)
	}
}

// lateSnapshot captures a volume, and commits that after other steps.
func lateSnapshot(name, snapshot string, meanwhile ...step) step {
	return func(p *Pool, c content) error {
		c[snapshot] = c[name]
		capture, err := p.Capture(Pair{name, snapshot})
		for i := 0; i < len(meanwhile) && err == nil; i++ {
			err = meanwhile[i](p, c)
		}
		if err != nil {
			return err
		}
		return capture.Commit()
	}
}

// newJournal has the whole state written.
func newJournal(p *Pool, _ content) error {
	p.commits.rewriteJournal = true
	return p.commits.commit()
}

func revert(names ...string) step {
	return func(p *Pool, c content) error {
		var list []Pair
		for _, name := range names {
			c[name] = c[name+"@1"]
			list = append(list, Pair{name, name + "@1"})
		}
		return p.Revert(list...)
	}
}

func steps() []step {
	list := []step{
		fresh("a", 20480), put("a", 1, 512, 9000-9000%512, block.Write), fresh("b", 16384), put("b", 2, 0, 16384, block.Write),
		resize("a", 5120), resize("a", 24576), put("b", 0, 4096, 8192, block.Discard), put("a", 3, 8192, 8192, block.Write),
		func(p *Pool, c content) error {
			c["c"] = c["b"]
			delete(c, "b")
			return p.Rename("b", "c")
		},
		func(p *Pool, c content) error {
			c["d"] = fill(4, 10240)
			return p.Import("d", 0, bytes.NewReader(c["d"]))
		},
		remove("c"), put("a", 0, 0, 20480, block.WriteZeroes),
		put("a", 6, 512, 12288, block.Write),
		lateSnapshot("d", "d@late", put("d", 11, 512, 512, block.Write), put("d", 0, 4096, 4096, block.Discard), newJournal), remove("d@late"),
		snapshot("a", "d"), put("a", 7, 4096, 1024, block.Write), put("d", 8, 0, 8192, block.Write),
		put("a", 0, 1024, 8192, block.WriteZeroes), put("d", 0, 4096, 4096, block.Discard), snapshot("a"), resize("a", 10240), revert("a", "d"),
		remove("d@1"), put("d", 9, 512, 1024, block.Write), remove("a@2"), remove("a@1"), put("a", 10, 0, 512, block.Write),
	}
	list = append(list,
		func(p *Pool, c content) error {
			c["a"] = c["a"][:4096]
			return p.ResizeKeeping("a", 4096)
		},
		func(p *Pool, c content) error {
			delete(c, "a")
			return p.MoveToTrash("a")
		},
		func(p *Pool, c content) error {
			c["a"] = append(append(fill(10, 512), fill(6, 12288)...), make([]byte, 11776)...)
			return p.Restore(p.meta.state.trash[0].name, "a")
		})
	for i := range 30 { // until the journal begins anew
		list = append(list, put("d", byte(i), 0, 512, block.Write), put("a", byte(10+i), i%5*4096, 4096, block.Write), put("a", 0, i%5*4096, 4096, block.Discard))
	}
	return append(list, remove("a"), fresh("e", 65536), put("e", 5, 1024, 512, block.Write))
}

// read gives all volumes of a pool.
func read(t *testing.T, p *Pool) content {
	c := content{}
	for _, v := range p.Volumes() {
		c[v.Name] = make([]byte, v.Size)
		d := use(t, p, v.Name)
		require.NoError(t, block.ReadAt(d, c[v.Name], 0))
		require.NoError(t, d.Close())
	}
	return c
}

// between says whether got may be there when the change from before to after
// was cut: the volumes of one of them, and each sector of either.
func between(got, before, after content) error {
	for _, c := range []content{before, after} {
		same := len(got) == len(c)
		for name, data := range got {
			same = same && len(c[name]) == len(data)
		}
		if !same {
			continue
		}
		for name, data := range got {
			for at := 0; at < len(data); at += 512 {
				s := data[at : at+512]
				if !bytes.Equal(s, c[name][at:at+512]) && (len(before[name]) < at+512 || !bytes.Equal(s, before[name][at:at+512])) &&
					(len(after[name]) < at+512 || !bytes.Equal(s, after[name][at:at+512])) {
					return fmt.Errorf("byte %d of volume %s is %d, which was not written there", at, name, s[0])
				}
			}
		}
		return nil
	}
	return fmt.Errorf("volumes %v, which were never all there", slices.Sorted(maps.Keys(got)))
}

// TestPowerCut cuts at every write. What is then found is the state before a
// change or after it, and the pool can be used.
func TestPowerCut(t *testing.T) {
	empty := fill(0xee, small)
	require.NoError(t, Create(ram.NewBytes(empty, false), minExtent))
	cutAtEachWrite(t, empty, Open, steps())
}

func TestPowerCutOn4Kn(t *testing.T) {
	tier.Long(t)
	d := faulty.New(fill(0xee, small), faulty.Options{Sector: 4096})
	require.NoError(t, Create512(d, minExtent))
	cutOnSectors(t, 4096, d.Content(), Open, steps())
}

func cutAtEachWrite(t *testing.T, empty []byte, open func(block.Disk) (*Pool, error), list []step) {
	cutOnSectors(t, 512, empty, open, list)
}

func cutOnSectors(t *testing.T, sector uint32, empty []byte, open func(block.Disk) (*Pool, error), list []step) {
	restarts := 0
	const never = 1 << 30
	every := tier.Pick(5, 1, 1)
	if testing.Short() {
		every = 7
	}
	for cut := 1; ; cut += every {
		d := faulty.New(empty, faulty.Options{Sector: sector, CutAt: cut, Seed: uint64(cut), Late: cut%2 == 0})
		before, after := content{}, content{}
		p, err := open(d)
		for i := 0; i < len(list) && err == nil; i++ {
			before = maps.Clone(after)
			err = list[i](p, after)
			if cut%3 != 0 { // else discards are under way beside the next step
				p.trimmed()
			}
		}
		if p != nil {
			p.trimmed()
		}
		if err == nil {
			err = block.Sync(d) // the cut may have come with a discard
			before = after
		}
		if err == nil && cut < never {
			// The checks write too, and must not meet the cut.
			t.Logf("%d cuts", cut-1)
			cut = never
			continue
		}
		if err == nil {
			p.check(t)
			restarts = int(p.commits.journal.generation >> 32)
			require.NoError(t, between(read(t, p), after, after))
			break
		}
		require.ErrorIs(t, err, block.ErrGone)
		require.NoError(t, d.Close())
		for range 4 {
			// The power goes again while the pool is opened.
			second := faulty.New(d.AfterCut(), faulty.Options{Sector: sector, CutAt: 1 + cut%9, Seed: uint64(cut)})
			if p, err := open(second); err == nil {
				_ = p.commits.commit() // the first write of an elastic pool
				p.trimmed()
			}
			p, err := open(ram.NewBytes(second.AfterCut(), false))
			require.NoError(t, err, "cut at %d", cut)
			require.NoError(t, between(read(t, p), before, after), "cut at %d", cut)
			p.check(t)
		}
	}
	require.GreaterOrEqual(t, restarts, 4, "the journal never began anew by itself")
}

// TestPowerCutWhileCreating leaves no pool or an empty one.
func TestPowerCutWhileCreating(t *testing.T) {
	for cut := 1; ; cut++ {
		d := faulty.New(make([]byte, small), faulty.Options{CutAt: cut})
		if Create(d, minExtent) == nil {
			return
		}
		for range 10 {
			p, err := Open(ram.NewBytes(d.AfterCut(), false))
			if err == nil {
				require.Empty(t, p.Volumes())
			} else {
				require.ErrorIs(t, err, ErrNoPool, "cut at %d", cut)
			}
		}
	}
}
