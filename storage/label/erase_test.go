package label_test

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/label"
	"ringo/storage/label/labeltest"
	"ringo/storage/ram"
	"ringo/testkit/zeroed"
)

// blank returns a disk whose size is no multiple of 4096.
func blank(t *testing.T) block.Disk {
	return ram.NewBytes(zeroed.Bytes(t, labeltest.MinSize+3*512), false)
}

func TestFromAnyFormatToAnyOther(t *testing.T) {
	for _, to := range labeltest.Formats() {
		fresh := blank(t)
		require.NoError(t, to.Write(fresh))
		want := labeltest.Found(fresh)
		require.NotEmpty(t, want, to.Name)
		d := blank(t)
		for _, from := range labeltest.Formats() {
			require.NoError(t, label.Erase(d))
			require.NoError(t, from.Write(d))
			require.NoError(t, label.Erase(d))
			require.Empty(t, labeltest.Found(d), from.Name)
			require.NoError(t, to.Write(d))
			require.Equal(t, want, labeltest.Found(d), "%s to %s", from.Name, to.Name)
		}
	}
}

func TestInterruptedEraseCanBeRepeated(t *testing.T) {
	for _, from := range labeltest.Formats() {
		for allowed, done := 0, false; !done; allowed++ {
			d, left := blank(t), allowed
			require.NoError(t, from.Write(d))
			done = nil == label.Erase(&faulty.Injector{Disk: d, Before: func(r *block.Request) error {
				if r.Op == block.Write {
					left--
				}
				if left < 0 {
					return block.ErrGone
				}
				return nil
			}})
			if !done {
				require.NoError(t, label.Erase(d))
			}
			require.Empty(t, labeltest.Found(d), "%s, cut after %d writes", from.Name, allowed)
		}
	}
}

func TestBlankDiskIsNotWritten(t *testing.T) {
	d := &faulty.Injector{Disk: blank(t)}
	require.NoError(t, label.Erase(d))
	require.Zero(t, d.Count(block.Write))
}

func TestSmallDisks(t *testing.T) {
	for _, size := range []int{512, 4096, 1 << 20, 3 << 19} {
		content := bytes.Repeat([]byte{1}, size)
		d := ram.NewBytes(content, false)
		require.NoError(t, label.Erase(d))
		require.NoError(t, block.ReadAt(d, content, 0))
		require.Zero(t, bytes.Count(content, []byte{1}), "%d bytes", size)
	}
}
