package nucleus

import (
	"testing"

	"github.com/stretchr/testify/require"
	"gvisor.dev/gvisor/pkg/abi/linux"
	"pgregory.net/rapid"
)

// TestReadyOfMany: the poller hears of all descriptors that are ready, wherever they
// are in the table, and of no others.
func TestReadyOfMany(t *testing.T) {
	resetThreads()
	buf := addressOf(mustMap(16*pageSize, pageSize))
	rapid.Check(t, func(t *rapid.T) {
		resetDescriptors()
		poll := openFD(fdPoll, 0, 0)
		for range maxFDs - poll {
			openFD(fdEvent, 0, 0)
		}
		ready := map[uint64]bool{}
		some := rapid.SliceOfNDistinct(rapid.Uint64Range(poll+1, maxFDs-1), 1, 40, rapid.ID).Draw(t, "descriptors")
		for _, fd := range some {
			store32(buf, linux.EPOLLIN|linux.EPOLLET)
			store64(buf+4, fd)
			require.Zero(t, sysEpollCtl(poll, linux.EPOLL_CTL_ADD, fd, buf))
			if rapid.Bool().Draw(t, "signalled") {
				require.True(t, signalEvent(uint32(fd), 1))
				ready[fd] = true
			}
		}
		gone := some[0]
		if rapid.Bool().Draw(t, "one is closed") {
			require.Zero(t, sysClose(gone))
			delete(ready, gone)
		}
		few := collect(buf, 2)
		require.EqualValues(t, min(2, len(ready)), few)
		for n := few; n != 0; n = collect(buf, 64) {
			for i := range n {
				fd := load64(buf + uintptr(i)*12 + 4)
				require.True(t, ready[fd], "descriptor %d", fd)
				delete(ready, fd)
			}
		}
		require.Empty(t, ready)
		require.Zero(t, fdReady.some)
	})
}
