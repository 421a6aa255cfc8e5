package block

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// meteredLoad is a disk that serves its requests in order, under a load of constant depth.
type meteredLoad struct {
	Meter
	LatencyMonitor
	updated time.Time
	slowed  bool // it has been slow
}

func (d *meteredLoad) run(length time.Duration, depth int, bytes uint64, service, pause time.Duration) {
	queue := make(chan *Request, depth)
	for end := time.Now().Add(length); time.Now().Before(end) || len(queue) > 0; {
		for len(queue) < depth && time.Now().Before(end) {
			r := &Request{Op: Read, Length: bytes}
			d.Begin(r)
			queue <- r
		}
		d.sleep(service)
		d.End(<-queue, nil)
		d.sleep(pause)
	}
}

func (d *meteredLoad) sleep(length time.Duration) {
	if d.updated.IsZero() {
		d.updated = time.Now()
	}
	for time.Sleep(length); time.Since(d.updated) >= LatencyInterval; d.updated = d.updated.Add(LatencyInterval) {
		d.Update(d.Read())
		d.slowed = d.slowed || d.Slow
	}
}

func TestWhichDisksAreSlow(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		depth          int
		bytes          uint64
		service, pause time.Duration
		slow           bool
	}{
		"an idle hard disk":             {1, 4096, 15 * ms, time.Second, false},
		"a hard disk with a deep queue": {256, 4096, 15 * ms, 0, false},
		"large requests":                {8, 8 << 20, 100 * ms, 0, false},
		"a disk that spins up":          {1, 4096, 4 * time.Second, 30 * time.Second, false},
		"a slow disk":                   {1, 4096, 100 * ms, 0, true},
		"a slow disk with a queue":      {32, 4096, 100 * ms, 0, true},
		"a slow disk with few requests": {1, 4096, 1500 * ms, 5 * time.Second, true},
		"requests of several intervals": {1, 4096, 9 * time.Second, 0, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			var d meteredLoad
			d.run(3*time.Minute, c.depth, c.bytes, c.service, c.pause)
			require.Equal(t, c.slow, d.slowed, name)
			require.GreaterOrEqual(t, d.Mean, c.service, name)
		})
	}
}

func TestSlowDiskRecovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d meteredLoad
		fast := func(length time.Duration) { d.run(length, 1, 4096, time.Millisecond, 10*time.Millisecond) }
		fast(time.Minute)
		require.Less(t, d.Samples, d.Requests/32, "most requests are not timed")
		d.run(time.Second, 1, 4096, 4*time.Second, 0)
		fast(time.Minute)
		require.False(t, d.slowed, "after one stall")
		d.run(25*time.Second, 1, 4096, time.Second, 0)
		require.True(t, d.Slow)
		fast(15 * time.Second)
		require.True(t, d.Slow, "a short recovery does not count")
		fast(30 * time.Second)
		require.False(t, d.Slow)
		require.Equal(t, time.Millisecond, d.Mean)
	})
}

func TestMeterCountsErrorsWithoutAllocating(t *testing.T) {
	var m Meter
	r := &Request{Op: Write, Length: 512}
	require.Zero(t, testing.AllocsPerRun(99, func() {
		for _, err := range [...]error{nil, ErrMedium, ErrAborted, ErrUnsupported} {
			m.Begin(r)
			m.End(r, err)
		}
	}))
	require.EqualValues(t, 400, m.Read().Requests)
	require.EqualValues(t, 100, m.Read().Errors)
}
