package devices_test

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/devices"
	"ringo/devices/clock"
)

// Drivers arm and stop timers and turns from their own goroutines, while the cap changes and the VM is
// paused and resumed.
func TestLanesUnderAStorm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, began := clock.NewReal(nil), time.Now()
		m := devices.NewMeter(func() uint64 { return uint64(time.Hour + time.Since(began)) }, 1e9, 50, func() {})
		var paused, inTurn atomic.Bool
		var wanted [16]atomic.Bool
		var all [len(wanted)]devices.Timer
		for i := range all {
			f := func() {
				assert.False(t, paused.Load(), "work during a pause")
				wanted[i].Store(false)
				time.Sleep(time.Duration(1+i) * 20 * time.Microsecond)
			}
			all[i] = m.Clock(c).NewTimer(f)
			if i%2 == 0 {
				all[i] = m.NewTask(c, func() {
					assert.False(t, inTurn.Swap(true), "two turns at once")
					f()
					inTurn.Store(false)
				})
			}
		}
		pause := func() {
			require.NoError(t, c.Pause(t.Context()))
			paused.Store(true)
		}
		resume := func() {
			paused.Store(false)
			c.Resume()
		}
		for _, percent := range []uint32{1, 0, 25, 2, 400, 1} {
			var drivers sync.WaitGroup
			for i, w := range all {
				drivers.Go(func() {
					for range 40 {
						time.Sleep(rand.N[time.Duration](10) * 100 * time.Microsecond)
						wanted[i].Store(rand.N(4) != 0)
						if wanted[i].Load() {
							w.Reset(rand.N[time.Duration](3) * 100 * time.Microsecond)
						} else {
							w.Stop()
						}
					}
				})
			}
			time.Sleep(3 * time.Millisecond)
			m.SetCap(percent)
			time.Sleep(3 * time.Millisecond)
			pause()
			time.Sleep(3 * time.Millisecond)
			resume()
			drivers.Wait()
			time.Sleep(time.Minute)
			for i := range wanted {
				require.False(t, wanted[i].Load(), "work %d is lost with a cap of %d", i, percent)
			}
		}

		m.Charge(m.Now()-uint64(time.Second), 1) // so that the turns wait
		for _, w := range all {
			w.Reset(0)
		}
		time.Sleep(time.Microsecond)
		pause()
		for i, w := range all { // as an unplug does
			w.Stop()
			wanted[i].Store(true)
		}
		resume()
		time.Sleep(time.Minute)
		for i := range wanted {
			require.True(t, wanted[i].Load(), "work %d has run after its Stop", i)
		}
	})
}
