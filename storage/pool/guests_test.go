package pool

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/ram"
)

// guests is a pool with a model of it: the stamp that each extent of each volume holds, 0 where
// it has no place. Each write has a new stamp, so the stamps tell how much space is in use.
type guests struct {
	*testing.T
	data   []byte
	pool   *Pool
	random *rand.Rand
	model  map[string][]uint32
	trash  map[string][]uint32 // by ID; it may have been evicted
	users  map[uint32]int      // of each stamp
	stamp  uint32
	named  int
}

func newGuests(t *testing.T, size int, seed uint64) *guests {
	data := make([]byte, size)
	return &guests{
		T: t, data: data, pool: create(t, ram.NewBytes(data, false)), random: rand.New(rand.NewPCG(seed, 0)),
		model: map[string][]uint32{}, trash: map[string][]uint32{}, users: map[uint32]int{},
	}
}

// percent is a share of the pool's extents.
func (g *guests) percent(n int) int { return int(g.pool.extents) * n / 100 }

func (g *guests) set(name string, n int, stamp uint32) {
	if old := g.model[name][n]; old != 0 {
		g.users[old]--
		if g.users[old] == 0 {
			delete(g.users, old)
		}
	}
	g.model[name][n] = stamp
	if stamp != 0 {
		g.users[stamp]++
	}
}

// become gives a volume of the model another content; nil deletes it.
func (g *guests) become(name string, stamps []uint32) {
	for n := range g.model[name] {
		g.set(name, n, 0)
	}
	delete(g.model, name)
	if stamps != nil {
		g.model[name] = make([]uint32, len(stamps))
	}
	for n, stamp := range stamps {
		g.set(name, n, stamp)
	}
}

// accepted reports whether an administrator's request was carried out. Room is the only
// reason for which it may be refused.
func (g *guests) accepted(err error) bool {
	if err != nil {
		require.ErrorIs(g, err, block.ErrNoSpace)
	}
	return err == nil
}

func (g *guests) create(name string, extents int) {
	if g.accepted(g.pool.Create(name, uint64(extents)*minExtent)) {
		g.become(name, make([]uint32, extents))
	}
}

// write requires that only those writes fail that need an extent when none is free.
func (g *guests) write(name string, list []int) {
	d := use(g, g.pool, name)
	defer d.Close()
	buf := make([]byte, 512)
	for _, n := range list {
		g.stamp++
		binary.LittleEndian.PutUint32(buf, g.stamp)
		err := block.WriteAt(d, buf, uint64(n)*minExtent)
		if len(g.users) == int(g.pool.extents) && g.users[g.model[name][n]] != 1 {
			require.ErrorIs(g, err, block.ErrNoSpace)
			break
		}
		if err != nil {
			g.Fatalf("with %d of %d extents in use: %v", len(g.users), g.pool.extents, err)
		}
		g.set(name, n, g.stamp)
	}
	require.NoError(g, block.Sync(d))
}

func (g *guests) discard(name string, list []int) {
	d := use(g, g.pool, name)
	defer d.Close()
	for _, n := range list {
		require.NoError(g, block.Do(d, &block.Request{Op: block.Discard, Offset: uint64(n) * minExtent, Length: minExtent}))
		g.set(name, n, 0)
	}
	require.NoError(g, block.Sync(d))
}

// snapshot gives the name of the snapshot, or "" if it was refused.
func (g *guests) snapshot(volume string) string {
	g.named++
	name := fmt.Sprintf("%s@%d", volume, g.named)
	if !g.accepted(g.pool.Snapshot(Pair{volume, name})) {
		return ""
	}
	g.become(name, g.model[volume])
	return name
}

func (g *guests) revert(volume, snapshot string) bool {
	ok := g.accepted(g.pool.Revert(Pair{volume, snapshot}))
	if ok {
		g.become(volume, g.model[snapshot])
	}
	return ok
}

func (g *guests) delete(name string) {
	require.NoError(g, g.pool.Delete(name))
	g.become(name, nil)
}

// reopen opens the pool anew and compares it with the model.
func (g *guests) reopen() {
	var err error
	g.pool, err = Open(ram.NewBytes(g.data, false))
	require.NoError(g, err)
	require.Len(g, g.pool.Volumes(), len(g.model))
	g.checkSpace()
	for name, want := range g.model {
		v := g.pool.meta.state.byName(name)
		for n, stamp := range want {
			got := uint32(0)
			if e, ok := v.find(uint32(n)); ok {
				got = binary.LittleEndian.Uint32(g.data[g.pool.at(e):])
			}
			if got != stamp {
				g.Fatalf("extent %d of %s holds %d, not %d", n, name, got, stamp)
			}
		}
	}
}

func (g *guests) checkSpace() {
	g.pool.check(g)
	_, free := g.pool.Space()
	require.EqualValues(g, int(g.pool.extents)-len(g.users), free/minExtent)
}

// trashing notes what a change of a volume has put into the trash.
func (g *guests) trashing(name string, change func() error) {
	before := g.pool.Trash()
	require.NoError(g, change())
	for _, x := range g.pool.Trash() {
		if !slices.Contains(before, x) {
			g.trash[x.ID] = slices.Clone(g.model[name])
		}
	}
}

// restore takes one volume out of the trash.
func (g *guests) restore() {
	if list := g.pool.Trash(); len(list) > 0 {
		g.named++
		id, name := list[g.random.IntN(len(list))].ID, fmt.Sprint("restored", g.named)
		if g.accepted(g.pool.Restore(id, name)) {
			g.become(name, g.trash[id])
		}
	}
}

// format is the version in both copies of the layout.
func (g *guests) format() uint32 {
	require.Equal(g, g.data[:unit], g.data[len(g.data)-unit:])
	return binary.LittleEndian.Uint32(g.data[12:])
}

func inOrder(n int) []int {
	list := make([]int, n)
	for i := range list {
		list[i] = i
	}
	return list
}
