package net_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/devices/virtio"
	"ringo/devices/virtio/virtiotest"
	"ringo/memory/pagingtest"
)

func eachPaged(t *testing.T, f func(t *testing.T, vm *pagingtest.VM, c *card, send func(string))) {
	each(t, func(t *testing.T, features uint64) {
		synctest.Test(t, func(t *testing.T) {
			vm := pagingtest.NewVM(t, virtiotest.Size, 0)
			c, send := guestOnSwitch(t, virtiotest.NewOn(t, vm.Space), features, nil)
			for range 30 {
				room := []virtio.Buffer{c.Put(bytes.Repeat([]byte{1}, 3000))}
				c.room[c.Queues[0].Add(nil, room)] = room
			}
			f(t, vm, c, send)
			require.Empty(t, c.Logged())
		})
	})
}

func TestSenderNeverWaitsForSwap(t *testing.T) {
	eachPaged(t, func(t *testing.T, vm *pagingtest.VM, c *card, send func(string)) {
		vm.SwapOut()
		send("first")
		go c.Clock.Advance(0)
		synctest.Wait()
		require.Equal(t, 1, vm.Swap.Pending(), "the deferred turn waits")
		send("second")
		vm.Swap.Hold(false)
		synctest.Wait()
		c.expect(t, "first")
		c.expect(t, "second")
	})
}

func TestReceiveUnderEviction(t *testing.T) {
	eachPaged(t, func(t *testing.T, vm *pagingtest.VM, c *card, send func(string)) {
		vm.Churn()
		for i := range 30 {
			payload := strings.Repeat(fmt.Sprintf("%4d", i), 350)
			send(payload)
			c.Clock.Advance(0)
			c.expect(t, payload)
		}
	})
}
