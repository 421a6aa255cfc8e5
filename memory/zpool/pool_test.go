package zpool

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/memory"
	"ringo/memory/memorytest"
)

// page has so many random bytes, which compress to a little more.
func page(seed byte, random int) []byte {
	p := make([]byte, pageSize)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(p[:random])
	return p
}

func newPool(t require.TestingT, limit uint64) (*Pool, *memorytest.Arena) {
	a, err := memorytest.NewArena(16 << 20)
	require.NoError(t, err)
	return New(a, limit), a
}

func TestAgainstAModel(t *testing.T) {
	type stored struct {
		client *Client
		handle memory.Handle
		page   []byte
	}
	rapid.Check(t, func(t *rapid.T) {
		p, arena := newPool(t, 16<<20)
		clients := []*Client{p.NewClient(""), p.NewClient("a"), p.NewClient("a"), p.NewClient("b")}
		var all []stored
		put := func(t *rapid.T) {
			c := rapid.SampledFrom(clients).Draw(t, "client")
			random := rapid.SampledFrom([]int{1, 700, 1500, 2900}).Draw(t, "size")
			for seed := range rapid.IntRange(1, 12).Draw(t, "pages") {
				content := page(byte(seed), random)
				h, err := c.Put(content)
				require.NoError(t, err)
				all = append(all, stored{c, h, content})
			}
		}
		free := func(t *rapid.T) {
			for n := rapid.IntRange(1, 12).Draw(t, "pages"); n > 0 && len(all) > 0; n-- {
				i := rapid.IntRange(0, len(all)-1).Draw(t, "page")
				all[i].client.Free(all[i].handle)
				all = slices.Delete(all, i, i+1)
			}
		}
		check := func(t *rapid.T) {
			type key struct {
				group *group
				page  string
			}
			got, seen, shared := make([]byte, pageSize), map[key]bool{}, 0
			for _, s := range all {
				require.NoError(t, s.client.Get(s.handle, got))
				require.True(t, slices.Equal(s.page, got))
				k := key{s.client.group, string(s.page)}
				if k.group != nil && seen[k] {
					shared++
				}
				seen[k] = true
			}
			require.Equal(t, Usage{arena.InUse(), uint64(len(all) * pageSize), uint64(shared * pageSize)}, p.Usage())
			for _, c := range p.classes {
				require.Less(t, len(c.frames)*pageSize-c.count*c.size, pageSize, "a class wastes less than a frame")
			}
		}
		t.Repeat(map[string]func(*rapid.T){"put": put, "free": free, "": check})
		for _, s := range all {
			s.client.Free(s.handle)
		}
		for _, c := range clients {
			require.Zero(t, c.Bytes()+c.Shared())
			c.Close()
		}
		require.Empty(t, p.groups)
		require.NoError(t, arena.Close())
	})
}

func TestRefusals(t *testing.T) {
	p, _ := newPool(t, 4096)
	c := p.NewClient("a")
	_, err := c.Put(page(1, 3100))
	require.ErrorIs(t, err, memory.ErrIncompressible)
	_, err = c.Put(page(1, 2500))
	require.NoError(t, err)
	require.True(t, p.Full())
	_, err = c.Put(page(2, 2500))
	require.ErrorIs(t, err, memory.ErrNoFrames)
	_, err = c.Put(page(1, 2500))
	require.NoError(t, err, "a duplicate needs no room")
	require.EqualValues(t, pageSize, c.Shared())
}

func TestEqualHashesAreNotEqualPages(t *testing.T) {
	p, _ := newPool(t, 1<<20)
	h := header{hash: 7, group: 1, length: 3, refs: 1}
	x, err := p.add(h, []byte("one"))
	require.NoError(t, err)
	require.Equal(t, x, p.findEqual(&h, []byte("one")))
	require.Zero(t, p.findEqual(&h, []byte("two")))
	h.group = 2
	require.Zero(t, p.findEqual(&h, []byte("one")))
}

func TestAFaultAllocatesNothing(t *testing.T) {
	p, _ := newPool(t, 1<<20)
	c, content := p.NewClient("a"), page(1, 2000)
	_, _ = c.Put(page(2, 2000))
	require.Zero(t, testing.AllocsPerRun(20, func() {
		h, _ := c.Put(content)
		_ = c.Get(h, content)
		c.Free(h)
	}))
}
