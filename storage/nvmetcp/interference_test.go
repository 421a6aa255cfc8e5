package nvmetcp

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"ringo/storage/block"
	"ringo/storage/disktest/fencetest"
	"ringo/storage/nvmetcp/memtarget"
)

// wiredNamespace is a namespace as Linux has it, for nodes that connect by a function.
func wiredNamespace[D block.Disk](connect func(*array, *testing.T, int) D) fencetest.NewWired[D] {
	return func(t *testing.T) fencetest.Wired[D] {
		const commandCapsule, opcodeAt, internalError, doNotRetry = 4, 8, 6, 1 << 14
		reserves := func(opcode byte) bool {
			return slices.Contains([]byte{opRegister, opReport, opAcquire, opRelease}, opcode)
		}
		var failures atomic.Int64
		a := newFake(t, func(f *memtarget.Target) {
			f.Size = 64 << 10
			f.AbortLimit = 10 * time.Second
			f.HolderCannotPreempt = true
			f.ShortReports = true
			f.Inject = func(opcode byte) uint16 {
				if reserves(opcode) && failures.Add(-1) >= 0 {
					return internalError | doNotRetry
				}
				return 0
			}
		})
		dial := a.config.Dial
		return fencetest.Wired[D]{
			Backend: a.fake,
			Open: func(n int, wrap func(fencetest.Dial) fencetest.Dial) D {
				a.config.Dial = wrap(dial)
				return connect(a, t, n)
			},
			Reserves: func(p []byte) bool { return len(p) > opcodeAt && p[0] == commandCapsule && reserves(p[opcodeAt]) },
			Fail:     func(n int) { failures.Store(int64(n)) },
			Forget:   a.restart,
		}
	}
}

func TestInterferenceWithADisk(t *testing.T) {
	fencetest.SharedInterference(t, wiredNamespace(func(a *array, t *testing.T, n int) block.Shared {
		d, _ := a.disk(t, n)
		return d
	}))
}

func TestInterferenceWithARegistry(t *testing.T) {
	fencetest.RegistryInterference(t, wiredNamespace(func(a *array, t *testing.T, n int) block.Registry {
		g, _ := a.registry(t, n, 0)
		return g
	}))
}
