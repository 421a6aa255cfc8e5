package logstore

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/node/log"
	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/ram"
	"ringo/storage/state"
	"ringo/testkit/tier"
)

// formatted returns a node.state with a log area of so many blocks.
func formatted(t *testing.T, blocks int) []byte {
	d := faulty.New(make([]byte, 8*blocks*blockSize), faulty.Options{})
	_, err := state.Create(d)
	require.NoError(t, err)
	return d.Content()
}

func boot(t *testing.T, d block.Disk) *Store {
	disk, err := state.Open(d)
	require.NoError(t, err)
	return bootOn(t, disk)
}

func bootOn(t *testing.T, d Disk) *Store {
	s := New(log.New())
	s.Open(d)
	t.Cleanup(s.Close)
	synctest.Wait()
	return s
}

func texts(t *testing.T, b *Boot) (all []string) {
	for e, err := range b.Backward(Range{Before: math.MaxUint64}) {
		require.NoError(t, err)
		all = append(all, e.Text)
	}
	slices.Reverse(all)
	return all
}

func TestPowerCutAtEveryWrite(t *testing.T) {
	for cut := 3; cut < 70; cut++ {
		synctest.Test(t, func(t *testing.T) {
			d := faulty.New(formatted(t, 4), faulty.Options{CutAt: cut, Seed: uint64(cut)})
			s := boot(t, d)
			var lines []string
			for s.Err() == nil {
				lines = append(lines, fmt.Sprintf("%900d", len(lines)))
				s.log.Infof("%s", lines[len(lines)-1])
				time.Sleep(3 * batchDelay)
			}
			last := boot(t, ram.NewBytes(d.AfterCut(), false)).Boots()[0]
			kept := texts(t, last)
			require.False(t, last.Closed)
			require.Equal(t, lines[last.Missing:][:len(kept)], kept)
			require.Subset(t, kept, lines[max(len(lines)-10, 0):len(lines)-1])
		})
	}
}

func TestWear(t *testing.T) {
	period := 24 * time.Hour
	if tier.Quick() {
		period = time.Hour
	}
	for _, every := range []time.Duration{10 * time.Minute, 5 * time.Second, 20 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			d := &faulty.Injector{Disk: ram.NewBytes(formatted(t, 64), false)}
			s := boot(t, d)
			s.log.Errorf("before the flood")
			s.Close()
			s = boot(t, d)
			before, guest := d.Count(block.Write), s.log.Source()
			for i := range period / every {
				guest.Logf(log.LevelWarn, "%80d", i)
				if i*every == period-10*time.Minute {
					s.log.Errorf("the node's own")
				}
				time.Sleep(every)
			}
			after := d.Count(block.Write)
			writes := after.Requests - before.Requests
			t.Logf("a line each %v for %v: %d writes, %d bytes", every, period, writes, after.Bytes-before.Bytes)
			require.LessOrEqual(t, int(writes), int(min(period/every, 128+period/(30*time.Second))))
			s.log.Infof("the last")
			s.Close()
			boots := boot(t, d).Boots()
			require.Equal(t, []string{"before the flood"}, texts(t, boots[0]))
			require.Subset(t, texts(t, boots[1]), []string{"the node's own", "the last"})
			require.EqualValues(t, period/every+2, boots[1].Kept+boots[1].Missing)
			require.True(t, boots[1].Closed)
		})
	}
}

func TestOldestBootsAreOverwritten(t *testing.T) {
	for _, blocks := range []int{2, 8} {
		synctest.Test(t, func(t *testing.T) {
			d := ram.NewBytes(formatted(t, blocks), false)
			for i := range 20 {
				s := boot(t, d)
				boots := s.Boots()
				if i > 0 {
					require.Equal(t, fmt.Sprint(i-1), strings.TrimLeft(texts(t, boots[len(boots)-2])[0], " ."))
				}
				s.log.Infof("%6000d", i) // longer than a block
				time.Sleep(time.Minute)
				s.Close()
			}
		})
	}
}

func TestDiskFailsAndHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &faulty.Injector{Disk: ram.NewBytes(formatted(t, 8), false)}
		s := boot(t, d)
		d.Fail(block.ErrMedium)
		s.log.Infof("waits")
		time.Sleep(time.Hour)
		require.ErrorIs(t, s.Err(), block.ErrMedium)
		d.Fail(nil)
		time.Sleep(time.Minute)
		require.NoError(t, s.Err())
		defer d.Hold(faulty.All).Release()
		s.Close()
		require.Len(t, texts(t, boot(t, d.Disk).Boots()[0]), 2, "with one warning")
	})
}

func TestSettingsComeFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := ram.NewBytes(formatted(t, 8), false)
		disk, err := state.Open(d)
		require.NoError(t, err)
		s, text := bootOn(t, disk), bytes.Repeat([]byte("x"), int(disk.Capacity()*5/8))
		require.NoError(t, disk.Save(text))
		s.log.Infof("has no room")
		s.Close()
		require.ErrorIs(t, s.Err(), state.ErrSpareTaken)
		disk, err = state.Open(d)
		require.NoError(t, err)
		require.Equal(t, text, disk.Text())
	})
}

func TestMirrorWithADiskThatWasMissing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := ram.NewBytes(formatted(t, 8), false), ram.NewBytes(formatted(t, 8), false)
		for i, disks := range [][]block.Disk{{a, b}, {b}, {a, b}} {
			var copies []*state.Copy
			for _, d := range disks {
				c, err := state.OpenCopy(d)
				require.NoError(t, err)
				copies = append(copies, c)
			}
			s := bootOn(t, state.NewMirror(copies, 2))
			s.log.Infof("%d", i)
			s.Close()
			require.Len(t, s.Boots(), i+1)
			for k, b := range s.Boots() {
				require.Equal(t, []string{fmt.Sprint(k)}, texts(t, b))
			}
		}
	})
}

func TestGoldenBlock(t *testing.T) {
	golden, err := os.ReadFile("testdata/block-1")
	require.NoError(t, err)
	b := decode(golden)
	require.Equal(t, []any{true, uint64(3), uint64(7), uint64(9)}, []any{b.Closed, b.Boot, b.Number, b.Serial})
	require.Equal(t, []log.Entry{{Seq: 41, Time: time.Unix(1_800_000_000, 0), Level: log.LevelWarn, Text: "two\nlines", Repeats: 5, Audit: true}}, b.entries)
	require.Equal(t, golden, b.encode())
}

func FuzzDecode(f *testing.F) {
	f.Add((&logBlock{entries: []log.Entry{{Text: "\x1b[2J"}}}).encode()[:100])
	f.Fuzz(func(t *testing.T, data []byte) {
		p := make([]byte, blockSize)
		copy(p, data)
		binary.LittleEndian.PutUint32(p[8:], crc32.Checksum(p[12:], castagnoli))
		if b := decode(p); b != nil {
			require.NotContains(t, b.entries[0].Text, "\x1b")
		}
	})
}
