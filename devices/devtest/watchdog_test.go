package devtest_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices/watchdog"
)

func init() { subjects["watchdog"] = newWatchdog }

func newWatchdog() *subject {
	s := newSubject()
	d := watchdog.New(s.clock, s.told(1))
	s.device = d
	s.region(d, watchdog.Size)
	s.do(func(v uint64) { d.Write(v%4*4, []byte{byte(v >> 8 % 4), 0, 0, 0}) })
	return s
}

// The clock catches up after a pause, in which the guest could not reset its watchdog.
func TestWatchdogOutlastsAPause(t *testing.T) {
	s := newWatchdog()
	s.regions[0].Handler.Write(watchdog.RegControl, []byte{1, 0, 0, 0})
	s.clock.advance(time.Hour)
	require.Empty(t, s.log)
	for range 59 {
		s.clock.advance(time.Second)
	}
	require.Len(t, s.log, 1)
}
