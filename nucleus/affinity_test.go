package nucleus

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// withSparedCPU keeps guests off the first CPU until the test ends.
func withSparedCPU(t *testing.T) {
	spareCPU0()
	t.Cleanup(func() {
		sparedCPUs = 0
		ConfineGuests(nil)
	})
}

func TestConfineGuests(t *testing.T) {
	resetThreads()
	resetGuests(6)
	guestsWaiting.Store(0)
	asCPU(t, 0)
	ConfineGuests([]int{2, 4})
	defer ConfineGuests(nil)
	for n := range uint32(6) {
		setIdle(n)
	}
	queued := func() (all []uint32) {
		for n := range 6 {
			all = append(all, cpus[n].guestCount.Load())
		}
		return all
	}
	guests := make([]Guest, 4)
	for i := range guests {
		guests[i].cpu.Store(5)
	}
	for i := range 3 {
		guestReady(&guests[i])
	}
	require.Equal(t, []uint32{0, 0, 2, 0, 1, 0}, queued())
	require.True(t, cpus[3].mayHalt(), "the waiting guest is not for it")

	ConfineGuests(nil)
	guestReady(&guests[3])
	require.Equal(t, []uint32{0, 0, 2, 0, 1, 1}, queued())
}
