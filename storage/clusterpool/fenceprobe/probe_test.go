package fenceprobe_test

import (
	"bytes"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/clusterpool/fenceprobe"
	"ringo/storage/iscsi"
	"ringo/storage/iscsi/memtarget"
	"ringo/testkit/memnet"
)

// checked hides WriteUnchecked.
type checked struct{ block.Registry }

func TestRun(t *testing.T) {
	const write16, reserveOut, conflict = 0x8a, 0x5f, 0x18
	always := func(op, status byte) func(int, []byte) *memtarget.Status {
		return func(_ int, cdb []byte) *memtarget.Status {
			if cdb[0] == op {
				return &memtarget.Status{Status: status}
			}
			return nil
		}
	}
	writes := 0
	refuseAndWrite := func(_ int, cdb []byte) *memtarget.Status {
		if cdb[0] == write16 {
			writes++
			if writes == 2 || writes == 3 { // the first meets a unit attention
				return &memtarget.Status{Status: conflict, Done: true}
			}
		}
		return nil
	}
	for name, c := range map[string]struct {
		target           *memtarget.Target
		foreign, checked bool
		want             error
	}{
		"sound":                 {target: &memtarget.Target{}},
		"only PREEMPT":          {target: &memtarget.Target{WithoutPreemptAbort: true, WithoutAPTPL: true, AttentionAtLogin: true}},
		"LIO":                   {target: &memtarget.Target{ByInitiator: true}},
		"no reservations":       {target: &memtarget.Target{WithoutReservations: true}, want: fenceprobe.ErrNoReservations},
		"not enforced":          {target: &memtarget.Target{IgnoresReservations: true}, want: fenceprobe.ErrNotEnforced},
		"not stored":            {target: &memtarget.Target{Override: always(reserveOut, 0)}, want: fenceprobe.ErrNotEnforced},
		"refused, and written":  {target: &memtarget.Target{IgnoresReservations: true, Override: refuseAndWrite}, want: fenceprobe.ErrNotEnforced},
		"all writes refused":    {target: &memtarget.Target{Override: always(write16, conflict)}, want: fenceprobe.ErrRefused},
		"reserved by another":   {target: &memtarget.Target{}, foreign: true, want: fenceprobe.ErrInUse},
		"refused by the driver": {target: &memtarget.Target{IgnoresReservations: true}, checked: true, want: block.ErrNotSent},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				content := bytes.Repeat([]byte("old data"), 1024)
				target := c.target
				target.Name, target.Unit = "iqn.2026-01.org.example:disks", memtarget.NewUnitOf(bytes.Clone(content))
				if c.foreign {
					target.Unit.ReserveForAnother(9)
				}
				a, b := connect(t, target)
				if c.checked {
					b = checked{b}
				}
				for key := uint64(1); key < 5; key += 2 {
					require.ErrorIs(t, fenceprobe.Run(t.Context(), a, b, key, key+1, 1024), c.want)
					_ = target.Unit.View(func(data []byte) error {
						require.Equal(t, content, data)
						return nil
					})
					if c.want != nil {
						return
					}
					f, err := a.Fences(t.Context())
					require.NoError(t, err)
					require.Equal(t, block.Fences{Owner: key, Keys: []uint64{key}}, f)
				}
			})
		})
	}
}

func connect(t *testing.T, target *memtarget.Target) (a, b block.Registry) {
	var network memnet.Network
	const portal = "portal.example:3260"
	target.Serve(network.Listen(portal))
	t.Cleanup(target.Close)
	open := func(instance int) block.Registry {
		r, err := iscsi.OpenRegistry(t.Context(), iscsi.Config{
			Dial: network.Dial, Initiator: "iqn.2026-01.org.example:node1", Portals: []string{portal}, Target: target.Name, LUN: 1, Instance: instance,
		})
		require.NoError(t, err)
		t.Cleanup(func() { _ = r.Close() })
		return r
	}
	return open(0), open(1)
}
