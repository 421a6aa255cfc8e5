package pathspeed

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// fake is a disk in memory whose requests take 100 ticks, and whose meter takes 7.
type fake struct {
	data       []byte
	ticks      uint64
	readsStale bool

	load Load
	buf  []byte
}

func (f *fake) meter() uint64 {
	f.ticks += 7
	return f.ticks
}

func (f *fake) Prepare(l Load, buf []byte) (Queue, error) {
	f.load, f.buf = l, buf
	return f, nil
}

func (f *fake) Run(n, depth int, offset func() int64) error {
	for i := range n {
		part, there := f.buf[i%depth*f.load.Size:][:f.load.Size], f.data[offset():][:f.load.Size]
		f.ticks += 100
		if f.load.Write {
			copy(there, part)
		} else if !f.readsStale {
			copy(part, there)
		}
	}
	return nil
}

func (*fake) Close() {}

func (f *fake) bench() DiskBench {
	f.data = make([]byte, Region)
	return DiskBench{Disk: f, Buffer: make([]byte, MiB), Meter: f.meter}
}

func TestOnlyTheMeasuredRequestsCount(t *testing.T) {
	b := new(fake).bench()
	require.NoError(t, b.fill())
	for _, l := range Loads {
		ticks, err := b.measure(l, false)
		require.NoError(t, err)
		require.EqualValues(t, 100*l.Count, ticks, l.Name)
	}
}

func TestReadsWithoutDataFail(t *testing.T) {
	require.ErrorContains(t, (&fake{readsStale: true}).bench().Run(Options{"loads": "read-4k-32"}), "differs")
}

// costly adds ticks to each run.
type costly struct {
	*fake
	extra []uint64
}

func (c *costly) Prepare(l Load, buf []byte) (Queue, error) {
	_, err := c.fake.Prepare(l, buf)
	return c, err
}

func (c *costly) Run(n, depth int, offset func() int64) error {
	c.ticks, c.extra = c.ticks+c.extra[0], c.extra[1:]
	return c.fake.Run(n, depth, offset)
}

func TestMedianOfPasses(t *testing.T) {
	f, l := new(fake), Loads[1]
	b := f.bench()
	b.Disk, b.Passes = &costly{f, []uint64{0, 20, 9000, 10}}, 3
	ticks, err := b.measure(l, false)
	require.NoError(t, err)
	require.EqualValues(t, 100*l.Count+20, ticks)
}
