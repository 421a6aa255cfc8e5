package nvmetcp

import (
	"testing"
	"time"

	"ringo/storage/block"
	"ringo/storage/disktest/fencetest"
	"ringo/storage/nvmetcp/memtarget"
)

func TestFencingConformance(t *testing.T) {
	for name, linux := range map[string]bool{"by the specification": false, "like Linux": true} {
		target := func(t *testing.T, limit time.Duration) *array {
			return newFake(t, func(f *memtarget.Target) {
				f.Size = 64 << 10
				f.AbortLimit = limit
				f.HolderCannotPreempt = linux
				f.ShortReports = !linux
			})
		}
		t.Run("Disk "+name, func(t *testing.T) {
			fencetest.Shared(t, func(t *testing.T, limit time.Duration) fencetest.Array[block.Shared] {
				a := target(t, limit)
				return fencetest.Array[block.Shared]{Backend: a.fake, Open: func(n int) block.Shared {
					d, _ := a.disk(t, n)
					return d
				}}
			})
		})
		t.Run("Registry "+name, func(t *testing.T) {
			fencetest.Registry(t, func(t *testing.T, limit time.Duration) fencetest.Array[block.Registry] {
				a := target(t, limit)
				return fencetest.Array[block.Registry]{Backend: a.fake, Open: func(n int) block.Registry {
					g, _ := a.registry(t, n, 0)
					return g
				}}
			})
		})
	}
}
