package nucleus

import (
	"runtime"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestCallSome: a function for one CPU or two is their business alone.
func TestCallSome(t *testing.T) {
	resetCPUs(4)
	asCPU(t, 1)
	var ran atomic.Uint32
	callFn = func() { ran.Add(1) }
	callSome(1, 1)
	require.EqualValues(t, 1, ran.Load(), "the caller needs no interrupt")

	var asked [4]uint32
	done, served := make(chan struct{}), make(chan struct{})
	go func() { // stands for the other CPUs
		defer close(served)
		for {
			for i := range asked {
				if cpus[i].call.Load() != 0 {
					asked[i]++
					cpus[i].runCall()
				}
			}
			select {
			case <-done:
				return
			default:
				runtime.Gosched()
			}
		}
	}()
	callSome(2, 2)
	callSome(1, 2)
	callSome(0, 3)
	close(done)
	<-served
	require.Equal(t, [4]uint32{1, 0, 2, 1}, asked)
	require.EqualValues(t, 6, ran.Load())
}

// TestChoosePage: processors start in memory that is nobody's.
func TestChoosePage(t *testing.T) {
	usual := apPage
	t.Cleanup(func() {
		apPage = usual
		resetBoot()
	})
	resetBoot()
	choosePage()
	require.Equal(t, usual, apPage, "without a map it is as good as any")
	bootInfo.ranges[0] = memRange{0, 0x9d800, e820RAM}
	bootInfo.nRanges = 1
	choosePage()
	require.Equal(t, usual, apPage)
	bootInfo.ranges[1] = memRange{0x8800, 0xa000, e820NVS}
	bootInfo.ranges[2] = memRange{0xa000, 0xa400, 2}
	bootInfo.nRanges = 3
	choosePage()
	require.EqualValues(t, 0xb000, apPage)
}

// TestResetOthers: every other processor waits for its start before the first one is
// started, also those that maxcpus leaves out.
func TestResetOthers(t *testing.T) {
	resetCPUs(1)
	sent := asCPU(t, 0)
	clearACPI()
	resetOthers()
	_, dest := sent()
	require.Zero(t, dest, "there is nobody")
	for id := uint32(3); id < 6; id++ { // the last command shows
		addCPU(id, 1)
		resetOthers()
		require.EqualValues(t, icrINIT|icrAssert, load32(apicPage+apicICR))
		_, dest = sent()
		require.Equal(t, id, dest)
	}
}
