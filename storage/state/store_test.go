package state

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

var update = flag.Bool("update", false, "write the golden file of the current version")

// texts are of all the lengths that matter: none, less than a unit, one, more.
func texts() [][]byte {
	var list [][]byte
	for i, n := range []int{0, 1, 511, 4096, 4097, 20000, 28672, 3, 0, 9000} {
		list = append(list, bytes.Repeat([]byte{byte('a' + i)}, n))
	}
	return list
}

func TestKeepsTheLastText(t *testing.T) {
	d := ram.NewBytes(bytes.Repeat([]byte{0xEE}, MinSize), false)
	_, err := Open(d)
	require.ErrorIs(t, err, ErrNone)
	s, err := Create(d)
	require.NoError(t, err)
	for _, want := range texts() {
		require.NoError(t, s.Save(want))
		require.Equal(t, len(want), len(s.Text()))
		s, err = Open(d)
		require.NoError(t, err)
		require.True(t, bytes.Equal(want, s.Text()))
	}
	require.ErrorIs(t, s.Save(make([]byte, MinSize/2)), ErrTooMuch)
	require.True(t, bytes.Equal(texts()[9], s.Text()), "a refused text changes nothing")

	s, err = Create(d)
	require.NoError(t, err)
	require.Empty(t, s.Text())
	s, err = Open(d)
	require.NoError(t, err)
	require.Empty(t, s.Text(), "a new store has nothing of the old one")

	_, err = Create(ram.NewBytes(make([]byte, MinSize-512), false))
	require.ErrorIs(t, err, ErrTooMuch)
}

// TestPowerCut cuts at every write of every change.
func TestPowerCut(t *testing.T) {
	first := make([]byte, MinSize)
	_, err := Create(ram.NewBytes(first, false))
	require.NoError(t, err)
	for cut := 1; ; cut++ {
		d := faulty.New(first, faulty.Options{CutAt: cut, Seed: uint64(cut)})
		s, err := Open(d)
		require.NoError(t, err)
		var before, after []byte
		for _, text := range texts() {
			before, after = after, text
			if err = s.Save(text); err != nil {
				break
			}
		}
		if err == nil {
			require.Equal(t, 4*len(texts())-2, cut-1, "every write was cut")
			return
		}
		require.ErrorIs(t, err, block.ErrGone)
		require.True(t, bytes.Equal(before, s.Text()))
		for range 20 {
			again, err := Open(ram.NewBytes(d.AfterCut(), false))
			require.NoError(t, err)
			got := again.Text()
			require.True(t, bytes.Equal(got, before) || bytes.Equal(got, after), "cut %d: %d bytes", cut, len(got))
			require.NoError(t, again.Save([]byte("next")))
		}
	}
}

// TestFailure has one write fail; the store goes on with the old text.
func TestFailure(t *testing.T) {
	for fails := range 4 {
		n, on := 0, false
		d := faulty.New(make([]byte, MinSize), faulty.Options{Fail: func(r *block.Request) error {
			if !on || r.Op == block.Read {
				return nil
			}
			n++
			if n-1 == fails {
				return block.ErrMedium
			}
			return nil
		}})
		s, err := Create(d)
		require.NoError(t, err)
		require.NoError(t, s.Save([]byte("old")))
		on = true
		require.ErrorIs(t, s.Save([]byte("lost")), block.ErrMedium)
		require.Equal(t, "old", string(s.Text()))
		require.NoError(t, s.Save([]byte("new")))
		s, err = Open(d)
		require.NoError(t, err)
		require.Equal(t, "new", string(s.Text()))
	}
}

func TestDamage(t *testing.T) {
	data := make([]byte, MinSize)
	s, err := Create(ram.NewBytes(data, false))
	require.NoError(t, err)
	require.NoError(t, s.Save([]byte("first")))
	require.NoError(t, s.Save([]byte("second")))
	at := bytes.Index(data, []byte("second"))
	data[at] ^= 1
	s, err = Open(ram.NewBytes(data, false))
	require.ErrorIs(t, err, ErrDamaged)
	require.Equal(t, "first", string(s.Text()), "the text before it is better than none")

	data[bytes.Index(data, []byte("first"))] ^= 1
	s, err = Open(ram.NewBytes(data, false))
	require.ErrorIs(t, err, ErrDamaged)
	require.Nil(t, s)
}

func TestLaterVersion(t *testing.T) {
	data := make([]byte, MinSize)
	s, err := Create(ram.NewBytes(data, false))
	require.NoError(t, err)
	require.NoError(t, s.Save([]byte("text")))
	next := s.slot
	next.version, next.generation = version+1, next.generation+1
	copy(data, next.encode())
	s, err = Open(ram.NewBytes(data, false))
	require.ErrorIs(t, err, ErrVersion)
	require.Nil(t, s, "what a later version wrote is not overruled by an older text")
}

// TestGolden opens what each version wrote.
func TestGolden(t *testing.T) {
	name := func(v int) string { return fmt.Sprintf("testdata/version%d", v) }
	if *update {
		data := make([]byte, MinSize)
		s, err := Create(ram.NewBytes(data, false))
		require.NoError(t, err)
		require.NoError(t, s.Save([]byte("old settings")))
		require.NoError(t, s.Save([]byte("settings of version 1")))
		require.NoError(t, os.WriteFile(name(version), data, 0o644))
	}
	for v := 1; v <= version; v++ {
		data, err := os.ReadFile(name(v))
		require.NoError(t, err)
		s, err := Open(ram.NewBytes(data, false))
		require.NoError(t, err)
		require.Equal(t, fmt.Sprintf("settings of version %d", v), string(s.Text()))
	}
}

func FuzzOpen(f *testing.F) {
	data, err := os.ReadFile("testdata/version1")
	require.NoError(f, err)
	f.Add(data[:unit], data[MinSize/2:][:unit])
	f.Fuzz(func(t *testing.T, a, b []byte) {
		disk := make([]byte, MinSize)
		copy(disk[:MinSize/2], a)
		copy(disk[MinSize/2:], b)
		s, _ := Open(ram.NewBytes(disk, false))
		if s != nil {
			require.LessOrEqual(t, len(s.Text()), MinSize/2-unit)
		}
	})
}

// TestReadError: a text that cannot be read is not damaged. A store with the text before it
// would overwrite it with the next change.
func TestReadError(t *testing.T) {
	data := make([]byte, MinSize)
	s, err := Create(ram.NewBytes(data, false))
	require.NoError(t, err)
	require.NoError(t, s.Save([]byte("first")))
	require.NoError(t, s.Save([]byte("second")))
	for fails := range 3 { // both headers and the text
		n := -1
		s, err := Open(faulty.New(data, faulty.Options{Fail: func(*block.Request) error {
			n++
			if n == fails {
				return block.ErrMedium
			}
			return nil
		}}))
		require.ErrorIs(t, err, block.ErrMedium)
		require.NotErrorIs(t, err, ErrDamaged)
		require.Nil(t, s, "read %d", fails)
	}
}
