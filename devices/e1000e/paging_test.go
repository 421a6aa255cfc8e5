package e1000e_test

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/memory/pagingtest"
)

// The sender never waits, and a frame of several pages arrives although they evict each other.
func TestReceiveUnderEviction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		vm := pagingtest.NewVM(t, ramSize, 0)
		d := newDriverOn(t, vm.Space)
		d.set(RCTL, d.get(RCTL)|LPE)
		d.put(rxBuffers, bytes.Repeat([]byte{1}, 1<<18))
		d.offer(ringSize - 1)
		vm.Churn()
		for n := 9000; n < 9015; n++ {
			sent := time.Now()
			d.arrive(plain(own, other, n))
			require.Zero(t, time.Since(sent))
			d.clock.Advance(0)
			require.Equal(t, plain(own, other, n), d.take().data)
			d.offer(5)
		}
		require.Empty(t, d.logged)
	})
}
