package zpool

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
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
		p, arena := newPool(t, rapid.SampledFrom([]uint64{16 << 20, 3 * stripeBytes}).Draw(t, "limit"))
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
			for i := range p.shards {
				if s := &p.shards[i]; s.frames.len*pageSize-s.count*s.size >= pageSize {
					t.Fatalf("shard %d wastes a frame", i)
				}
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

// The arrays of a shard go on in frames, and a refusal at any point leaves it whole.
func TestALargeShard(t *testing.T) {
	for _, frames := range []int{128, 129, 130, 131, 400, 1000} {
		p, arena := newPool(t, uint64(frames*pageSize))
		s, data := &p.shards[15], make([]byte, 16*classStep-headerSize)
		content := func(i int) (header, []byte) {
			binary.LittleEndian.PutUint32(data[len(data)-4:], uint32(i))
			return header{hash: uint32(i) * 2654435761, group: 1, length: uint16(len(data)), refs: 1}, data
		}
		var ids []id
		for {
			x, found, err := s.put(content(len(ids)))
			if err != nil {
				require.ErrorIs(t, err, memory.ErrNoFrames)
				break
			}
			require.False(t, found)
			ids = append(ids, x)
		}
		require.Greater(t, len(ids), frames*7)
		require.LessOrEqual(t, arena.InUse(), uint64(frames*pageSize))
		for _, i := range rand.Perm(len(ids)) {
			h, want := content(i)
			if got := s.read(ids[i], new([maxData]byte)); !slices.Equal(got, want) || s.findEqual(&h, want) != ids[i] {
				t.Fatalf("object %d is wrong", i)
			}
			s.free(ids[i])
		}
		require.Equal(t, Usage{}, p.Usage())
		require.NoError(t, arena.Close())
	}
}

func TestClientsAtOnce(t *testing.T) {
	p, arena := newPool(t, 2*stripeBytes)
	var all sync.WaitGroup
	for _, group := range []string{"a", "a", "a", ""} {
		c := p.NewClient(group)
		all.Go(func() {
			var handles [50]memory.Handle
			got := make([]byte, pageSize)
			for step := range 10 * len(handles) {
				i := step % len(handles)
				want := page(byte(i), 700+i%2*700)
				if step >= len(handles) {
					assert.NoError(t, c.Get(handles[i], got))
					assert.True(t, slices.Equal(want, got))
					c.Free(handles[i])
				}
				if step < 9*len(handles) {
					var err error
					handles[i], err = c.Put(want)
					assert.NoError(t, err)
				}
			}
		})
	}
	all.Wait()
	require.Equal(t, Usage{}, p.Usage())
	require.NoError(t, arena.Close())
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
	s := &p.shards[0]
	h := header{hash: 7, group: 1, length: 3, refs: 1}
	x, err := s.add(h, []byte("one"))
	require.NoError(t, err)
	require.Equal(t, x, s.findEqual(&h, []byte("one")))
	require.Zero(t, s.findEqual(&h, []byte("two")))
	h.group = 2
	require.Zero(t, s.findEqual(&h, []byte("one")))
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
