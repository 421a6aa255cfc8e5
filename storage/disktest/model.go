package disktest

import (
	"bytes"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/storage/block"
)

// Subject is a disk to test.
type Subject struct {
	Disk    block.Disk
	Content []byte // its initial content
	// Reopen, if not nil, closes the disk and gives it anew.
	Reopen func() block.Disk
	// Check,, if not nil, verifies the layer below after each step.
	Check func()
}

// model is the expected content. A discarded sector is undefined until it is written.
type model struct {
	data    []byte
	unknown []bool
	unit    uint64
}

// Model sends random requests to disks that make gives, and compares each with
// an array of bytes.
func Model(t *testing.T, make func(*rapid.T) Subject) {
	t.Helper()
	rapid.Check(t, func(t *rapid.T) {
		s := make(t)
		m := newModel(s)
		steps := map[string]func(*rapid.T){
			"requests": func(t *rapid.T) { m.batch(t, s.Disk) },
			"flush":    func(t *rapid.T) { require.NoError(t, block.Sync(s.Disk)) },
			"holes":    func(t *rapid.T) { holesAreZeroes(t, s.Disk) },
			"": func(*rapid.T) {
				if s.Check != nil {
					s.Check()
				}
			},
		}
		if s.Reopen != nil {
			steps["reopen"] = func(*rapid.T) { s.Disk = s.Reopen() }
		}
		t.Repeat(steps)
		m.compare(t, s.Disk)
		require.NoError(t, s.Disk.Close())
		require.ErrorIs(t, block.ReadAt(s.Disk, m.data[:m.unit], 0), block.ErrGone)
	})
}

func newModel(s Subject) *model {
	info := s.Disk.Info()
	m := &model{data: slices.Clone(s.Content), unit: uint64(info.Sector)}
	m.data = append(m.data, make([]byte, info.Size-uint64(len(m.data)))...)
	m.unknown = make([]bool, info.Size/m.unit)
	return m
}

// batch sends up to four requests at once, none over another.
func (m *model) batch(t *rapid.T, d block.Disk) {
	var list []*block.Request
	taken := make([]bool, len(m.unknown))
	for range rapid.IntRange(1, 4).Draw(t, "requests") {
		r := m.request(t, d.Info())
		from, to := r.Offset/m.unit, (r.Offset+r.Length)/m.unit
		if !slices.Contains(taken[from:to], true) {
			list = append(list, r)
			for i := from; i < to; i++ {
				taken[i] = true
			}
		}
	}
	done := make(completions, len(list))
	for _, r := range list {
		r.Done = done
	}
	d.Submit(rapid.IntRange(0, 3).Draw(t, "queue"), list)
	for range list {
		<-done
	}
	for _, r := range list {
		require.NoError(t, r.Err, "%s of %d bytes at %d", r.Op, r.Length, r.Offset)
		m.apply(t, r)
	}
}

type completions chan *block.Request

func (c completions) Complete(r *block.Request, _ bool) { c <- r }

// request makes a request of any kind, cut into pieces anywhere.
func (m *model) request(t *rapid.T, info block.Info) *block.Request {
	ops := []block.Op{block.Read, block.Write, block.Write}
	if info.Discard {
		ops = append(ops, block.Discard)
	}
	if info.Zeroes {
		ops = append(ops, block.WriteZeroes)
	}
	sectors := len(m.unknown)
	at := rapid.IntRange(0, sectors-1).Draw(t, "sector")
	n := rapid.IntRange(1, min(sectors-at, max(sectors/3, 8))).Draw(t, "sectors")
	r := &block.Request{
		Op:     rapid.SampledFrom(ops).Draw(t, "op"),
		Offset: uint64(at) * m.unit, Length: uint64(n) * m.unit,
		FUA: rapid.Bool().Draw(t, "fua"), Unmap: rapid.Bool().Draw(t, "unmap"),
	}
	if r.Op > block.Write {
		return r
	}
	data := bytes.Repeat([]byte{rapid.Byte().Draw(t, "content")}, int(r.Length))
	for i := 0; i < len(data); i += 512 {
		data[i] = byte(i / 512)
	}
	cuts := rapid.SliceOfN(rapid.IntRange(0, len(data)), 0, 4).Draw(t, "cuts")
	slices.Sort(cuts)
	from := 0
	for _, to := range append(cuts, len(data)) {
		r.Pieces = append(r.Pieces, data[from:to])
		from = to
	}
	return r
}

// apply does to the model what the request did to the disk, or compares.
func (m *model) apply(t *rapid.T, r *block.Request) {
	data := slices.Concat(r.Pieces...)
	for i := range r.Length / m.unit {
		sector := r.Offset/m.unit + i
		mine := m.data[sector*m.unit:][:m.unit]
		switch r.Op {
		case block.Read:
			if !m.unknown[sector] && !bytes.Equal(mine, data[i*m.unit:][:m.unit]) {
				t.Fatalf("sector %d reads %x..., not %x...", sector, data[i*m.unit:][:16], mine[:16])
			}
		case block.Write:
			copy(mine, data[i*m.unit:])
		case block.WriteZeroes:
			clear(mine)
		}
		if r.Op != block.Read {
			m.unknown[sector] = r.Op == block.Discard
		}
	}
}

// compare reads the whole disk.
func (m *model) compare(t *rapid.T, d block.Disk) {
	got := make([]byte, len(m.data))
	require.NoError(t, block.ReadAt(d, got, 0))
	m.apply(t, &block.Request{Op: block.Read, Length: uint64(len(got)), Pieces: [][]byte{got}})
}
