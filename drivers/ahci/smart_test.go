package ahci

import (
	"encoding/binary"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
)

// smartModel is the self-monitoring of the fake disk, an SSD.
type smartModel struct {
	exceeded, noAttributes bool
	pending, wear          byte
}

// answerSMART returns the data of a SMART command or of a log other than the error log, or nil if it is aborted.
func (f *fake) answerSMART(fis []byte) []byte {
	b, s := make([]byte, 512), f.smart
	switch {
	case fis[2] == 0x2f && fis[4] == 0:
		b[2*4] = 8 // pages of the device statistics
	case fis[2] == 0x2f && fis[4] == 4 && fis[5] == 7:
		b[2], b[8], b[15] = 7, s.wear, 0xc0
	case fis[5] != 0x4f || fis[6] != 0xc2:
		return nil
	case fis[3] == 0xda:
		registers := f.m.Mem.At(binary.LittleEndian.Uint64(f.regs[at+regFB:])+0x40, 20)
		registers[5], registers[6] = 0x4f, 0xc2
		if s.exceeded {
			registers[5], registers[6] = 0xf4, 0x2c
		}
	case fis[3] == 0xd0 && !s.noAttributes:
		copy(b[2:], []byte{9, 5: 0xff, 12: 197, 17: s.pending, 21: 0x33})
		copy(b[2+3*12:], []byte{194, 0x22, 0, 64, 45, 36, 0, 18, 0, 55, 0, 0, 241, 0x32, 0, 100, 99, 1, 0, 0, 0, 0, 1}) // with its extremes; a vendor's own
	default:
		return nil
	}
	return b
}

func TestHealth(t *testing.T) {
	withDisk(t, "without SMART", func(t *testing.T, f *fake, d *Disk) {
		_, err := d.Health()
		require.ErrorIs(t, err, block.ErrUnsupported)
		require.NotContains(t, f.history, byte(ataSMART))
	})
	synctest.Test(t, func(t *testing.T) {
		f := newFake(true, false)
		f.smart = &smartModel{wear: 3}
		disks, err := f.open(t)
		require.NoError(t, err)
		d := disks[0]
		var busy sync.WaitGroup
		defer busy.Wait()
		for part := range 4 {
			busy.Go(func() { use(t, d, uint64(part)<<18) })
		}
		h, err := d.Health()
		require.NoError(t, err)
		require.Equal(t, []block.Attribute{
			{Name: "power-on-hours", ID: 9, Value: 255}, {Name: "pending-sectors", ID: 197},
			{Name: "temperature-celsius", ID: 194, Value: 36, Normalized: 64, Worst: 45},
			{Name: "attribute-241", ID: 241, Value: 1<<40 + 1, Normalized: 100, Worst: 99}, {Name: "wear-percent", Value: 3},
		}, h.Attributes)
		want := func(s smartModel, h block.Health) {
			t.Helper()
			f.change(func() { *f.smart = s })
			got, err := d.Health()
			require.NoError(t, err)
			got.Attributes = nil
			require.Equal(t, h, got)
		}
		want(smartModel{wear: 3}, block.Health{Wear: 3})
		want(smartModel{exceeded: true, pending: 8}, block.Health{Failure: "a SMART threshold is exceeded", Unreadable: 8})
		want(smartModel{noAttributes: true, wear: 95}, block.Health{Wear: 95})
		want(smartModel{pending: 8}, block.Health{}) // it is not asked for them again
		require.NotZero(t, d.Counters().Requests)
		require.Zero(t, d.Counters().Errors, "a refused query is no error of the disk")
		f.change(func() { require.False(t, slices.Contains(f.history[1:], comreset)) })
	})
}
