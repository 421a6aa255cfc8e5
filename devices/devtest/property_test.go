package devtest_test

import (
	"flag"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices"
	"ringo/devices/devtest"
	"ringo/snapshot"
	"ringo/testkit/tier"
)

// step is something that the guest, the host or time does to a device.
type step struct {
	region, act int // which; -1 for none
	write       bool
	off, size   uint64
	v           uint64
	times       int
	wait, wall  time.Duration // time passes; the host's time of day is set
}

// values are those that registers take most notice of.
var values = []uint64{
	0, 1, 2, 3, 4, 7, 8, 0xF, 0x10, 0x20, 0x40, 0x7F, 0x80, 0x82, 0x86, 0xFE, 0xFF, 0x100, 0x1FF, 0xFFFF, 1 << 31, 1<<32 - 1,
	1 << 47, 1 << 62, 1 << 63, 1<<64 - 1,
}

var waits = []time.Duration{
	0, 1, time.Microsecond, 244 * time.Microsecond, time.Millisecond, 55 * time.Millisecond, time.Second, time.Minute,
	24 * time.Hour, 31 * 24 * time.Hour, 366 * 24 * time.Hour, 60 * 366 * 24 * time.Hour,
}

// random draws steps for devices like s.
func random(r *rand.Rand, s *subject) step {
	pick := func(from []time.Duration) time.Duration { return from[r.IntN(len(from))] }
	x := step{region: -1, act: -1, times: 1}
	if r.IntN(8) == 0 {
		x.wait = pick(waits)
		return x
	}
	if r.IntN(40) == 0 {
		x.wall = pick(waits)
		if r.IntN(2) == 0 {
			x.wall = -x.wall
		}
		return x
	}
	if n := r.IntN(len(s.regions) + len(s.acts)); n < len(s.regions) {
		region := s.regions[n]
		x.region, x.write = n, r.IntN(3) > 0
		x.size = min(region.Size, 1<<r.IntN(4))
		x.off = r.Uint64N(region.Size - x.size + 1)
		if r.IntN(2) == 0 {
			x.off &^= 15
		}
	} else {
		x.act = n - len(s.regions)
	}
	x.v = values[r.IntN(len(values))]
	if r.IntN(2) == 0 {
		x.v = r.Uint64()
	}
	if r.IntN(100) == 0 {
		x.times = s.burst
	}
	return x
}

// take lets a step happen, and gives what the guest reads.
func (s *subject) take(x step) (read uint64) {
	s.clock.wall = s.clock.wall.Add(x.wall)
	s.clock.advance(x.wait)
	for range x.times {
		switch {
		case x.act >= 0:
			read = s.acts[x.act](x.v)
		case x.region >= 0:
			var p [8]byte
			devices.PutValue(p[:], x.v)
			h := s.regions[x.region].Handler
			if x.write {
				h.Write(x.off, p[:x.size])
			} else {
				h.Read(x.off, p[:x.size])
				read = devices.Value(p[:x.size])
			}
		}
	}
	return read
}

// seeds is how many sequences a device goes through: seeds 0, 1 and so on.
var seeds = flag.Uint64("seeds", tier.Pick[uint64](25, 100, 100), "random sequences for each device")

// TestEveryDevice: no package of a device model lacks a subject.
func TestEveryDevice(t *testing.T) {
	others := []string{"backlog", "dma", "clock", "devtest", "diskerror", "diskio", "nicio", "scsi", "virtio", "virtio/virtiotest"}
	others = append(others, "passthrough", "scsiring") // their VMs are never saved
	for _, under := range []string{"", "virtio/"} {
		list, err := os.ReadDir("../" + under)
		require.NoError(t, err)
		for _, d := range list {
			if name := under + d.Name(); d.IsDir() && d.Name() != "testdata" && !slices.Contains(others, name) {
				require.Contains(t, subjects, name, "give it an entry in subjects")
			}
		}
	}
}

// TestWhatIsSavedIsRestored: wherever a guest has brought a device, a new one
// takes its state, saves the same, and goes on as the first one does.
func TestWhatIsSavedIsRestored(t *testing.T) {
	for _, name := range slices.Sorted(maps.Keys(subjects)) {
		t.Run(name, func(t *testing.T) {
			for seed := range *seeds {
				saveAndRestore(t, seed, subjects[name])
			}
		})
	}
}

func saveAndRestore(t *testing.T, seed uint64, subject func() *subject) {
	defer func() {
		if t.Failed() {
			t.Logf("seed %d", seed)
		}
	}()
	r := rand.New(rand.NewPCG(seed, 0))
	a, b := subject(), subject()
	require.NoError(t, a.device.Start())
	require.NoError(t, a.device.Resume())
	for range r.IntN(300) {
		a.take(random(r, a))
	}
	require.NoError(t, a.device.Pause(t.Context()))
	state := devtest.State(t, a.device)

	require.NoError(t, b.device.Start())
	require.NoError(t, b.follow(a))
	schema := a.device.Schema()
	require.NoError(t, b.device.Restore(schema, snapshot.NewDecoder(schema, state)))
	require.Equal(t, state, devtest.State(t, b.device), "saved again")
	require.NoError(t, b.device.Activate(t.Context()))

	if a.tells { // its driver that it was restored
		require.NoError(t, a.device.Restore(schema, snapshot.NewDecoder(schema, state)))
	}
	a.log = nil
	require.NoError(t, a.device.Resume())
	require.NoError(t, b.device.Resume())
	for x := (step{region: -1, act: -1}); r.IntN(100) > 0; x = random(r, a) {
		require.Equal(t, a.take(x), b.take(x), "read by %+v", x)
		require.True(t, slices.Equal(a.log, b.log), "given to the outside by %+v: %x and %x", x, a.log, b.log)
		require.Equal(t, a.signals, b.signals, "after %+v", x)
		a.log, b.log = nil, nil
	}
	if a.refresh != nil {
		a.refresh()
		b.refresh()
	}
	require.NoError(t, a.device.Pause(t.Context()))
	require.NoError(t, b.device.Pause(t.Context()))
	require.Equal(t, devtest.State(t, a.device), devtest.State(t, b.device), "in the end")
}
