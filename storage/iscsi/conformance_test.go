package iscsi

import (
	"fmt"
	"testing"
	"time"

	"ringo/storage/block"
	"ringo/storage/disktest/fencetest"
	"ringo/storage/iscsi/memtarget"
	"ringo/storage/scsi"
)

func TestFencingConformance(t *testing.T) {
	for name, v := range map[string]struct {
		plain    bool
		sessions int
	}{"with PREEMPT AND ABORT": {}, "without it": {plain: true}, "with two sessions": {sessions: 2}} {
		array := func(t *testing.T, limit time.Duration) (*memtarget.Target, Config) {
			target, c := newTarget(t, 2, func(f *memtarget.Target) {
				f.Unit, f.AbortLimit, f.WithoutPreemptAbort = memtarget.NewUnit(64<<10), limit, v.plain
			})
			c.timeouts, c.Sessions = scsi.Timeouts{}, v.sessions
			return target, c
		}
		t.Run("Disk "+name, func(t *testing.T) {
			fencetest.Shared(t, func(t *testing.T, limit time.Duration) fencetest.Array[block.Shared] {
				target, c := array(t, limit)
				return fencetest.Array[block.Shared]{Backend: target, Open: func(n int) block.Shared {
					c.Initiator = fmt.Sprintf("iqn.2026-01.org.example:node%d", n)
					d := open(t, c)
					eventually(t, d, "active", "active")
					return d
				}}
			})
		})
		t.Run("Registry "+name, func(t *testing.T) {
			fencetest.Registry(t, func(t *testing.T, limit time.Duration) fencetest.Array[block.Registry] {
				target, c := array(t, limit)
				return fencetest.Array[block.Registry]{Backend: target, Open: func(n int) block.Registry { return openNode(t, c, n) }}
			})
		})
	}
}
