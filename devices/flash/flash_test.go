package flash_test

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/devices/devtest"
	"ringo/devices/flash"
	"ringo/memory"
	"ringo/memory/memorytest"
)

const base, size = 0x10_0000, 2 * flash.BlockSize

type chip struct {
	*flash.Flash
	space   *memory.Space
	changes int
}

func newChip(t testing.TB) *chip {
	arena, err := memorytest.NewArena(2 << 20)
	require.NoError(t, err)
	c := &chip{}
	t.Cleanup(func() { _, _ = c.space.Close(), arena.Close() })
	c.space, err = memory.NewSpace(arena, nil, []memory.Slot{{GPA: base, Size: size, ReadOnly: true}}, 0)
	require.NoError(t, err)
	c.Flash = flash.New(c.space, base, size, func() { c.changes++ })
	content := bytes.Repeat([]byte{0xFF}, size)
	copy(content, "header")
	copy(content[flash.BlockSize:], "second")
	require.NoError(t, c.Load(content))
	return c
}

func (c *chip) cycles(off uint64, values ...byte) {
	for _, v := range values {
		c.Write(off, []byte{v})
	}
}

// seen is what the guest reads.
func (c *chip) seen(off memory.GPA, n int) string {
	p := make([]byte, n)
	_ = c.space.ReadAt(p, base+off)
	return string(p)
}

func TestProgramAndErase(t *testing.T) {
	c := newChip(t)
	c.cycles(1, 'x', 0x20, 0xFF, 0x10, 'e')
	require.Zero(t, c.changes, "no command, an erase without its confirmation, and the same byte")
	c.cycles(1, 0x10, 0x20, 0xFF)
	require.Equal(t, "h ader", c.seen(0, 6))
	c.cycles(100, 0x20, 0xD0)
	require.Equal(t, "\xFF\xFF", c.seen(0, 2))
	require.Equal(t, "second", c.seen(flash.BlockSize, 6))
	require.Equal(t, 2, c.changes)
}

func TestStatusIsNoContent(t *testing.T) {
	c, other := newChip(t), newChip(t)
	c.cycles(2, 0x50, 0x70)
	require.Equal(t, "he\x00der", c.seen(0, 6))
	content, err := c.Content()
	require.NoError(t, err)
	require.Equal(t, "header", string(content[:6]))

	other.cycles(flash.BlockSize+50, 0x10, 0)
	devtest.RoundTrip(t, c, other)
	devtest.Golden(t, "testdata/flash.state", c, other)
	require.Equal(t, c.seen(0, size), other.seen(0, size))
	other.cycles(0, 0xFF)
	require.Equal(t, "header", other.seen(0, 6))
}

func FuzzAccess(f *testing.F) {
	f.Add([]byte{0x80, 0xFF, 0x1F, 0x70, 0x80, 0, 0, 0x10, 0x83, 0xF8, 0x1F, 1, 2, 3, 4, 5, 6, 7, 8})
	f.Fuzz(func(t *testing.T, data []byte) {
		c := newChip(t)
		devtest.Hammer(data, []devtest.Region{{Handler: c, Size: size}}, func(uint8) {})
		content, err := c.Content()
		require.NoError(t, err)
		c.Reset()
		require.Equal(t, string(content), c.seen(0, size))
	})
}
