package badguest

import (
	"context"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/testkit/tier"
)

const steps = 200

// step is one random action.
func (w *world) step() {
	r, g := w.rand, w.bad
	i := pick(r, 0, 1, r.IntN(len(virtioDevices)), r.IntN(len(virtioDevices)))
	switch n := r.IntN(100); {
	case n < 45:
		w.frames.meddle.Store(r.IntN(4) == 0)
		w.on(g.vm, func() { g.offer(i) })
	case n < 55:
		w.on(g.vm, func() { g.disturb(i) })
	case n < 62:
		w.on(g.vm, func() { g.start(i) })
	case n < 67:
		w.on(g.vm, g.legacy)
	case n < 85:
		for range pick(r, 1, 4, 600) {
			w.receive(pick(r, badMAC, badMAC, broadcast), make([]byte, pick(r, 46, 400, 1500)))
		}
	case n < 92:
		w.complete(r.IntN(2) == 0)
	case n < 95:
		w.foreign("the console", func() { g.Console().Input(make([]byte, r.IntN(5000))) })
	case n < 96:
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		if c, err := g.Dial(ctx, 1); err == nil {
			_ = c.Close()
		}
	case n < 97:
		for range 100 {
			w.on(g.vm, g.flushAndReset)
			w.complete(false)
		}
	case n < 99:
		w.withDisk(func() { w.must(g.Pause(context.Background())) })
		w.call("the VM's owner", func() { w.must(g.Resume()) })
	default:
		w.withDisk(func() { w.must(g.Reset()) })
		clear(g.drivers)
	}
}

func run(seed uint64) {
	w := newWorld(seed)
	stop := make(chan struct{})
	defer close(stop)
	go w.watch(stop)
	for i := 1; i <= steps; i++ {
		w.step()
		if i%25 == 0 {
			w.checkHost()
			w.checkNeighbour()
		}
	}
	w.end()
}

// TestSeeds runs RINGO_GUEST_SEED alone if that is set, and in a soak new seeds for RINGO_SOAK.
func TestSeeds(t *testing.T) {
	if s := os.Getenv("RINGO_GUEST_SEED"); s != "" {
		seed, err := strconv.ParseUint(s, 10, 64)
		require.NoError(t, err, "RINGO_GUEST_SEED")
		run(seed)
		return
	}
	for seed := range tier.Pick[uint64](4, 24, 24) {
		run(seed)
	}
	if tier.Soak() {
		d, err := time.ParseDuration(os.Getenv("RINGO_SOAK"))
		require.NoError(t, err, "RINGO_SOAK")
		for end := time.Now().Add(d); time.Now().Before(end); {
			run(uint64(time.Now().UnixNano()))
		}
	}
}
