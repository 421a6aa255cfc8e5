package replica_test

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/storage/block"
	"ringo/storage/pool"
	"ringo/testkit/tier"
)

// change writes to both disks and the TPM of the VM db, and returns its states before and after.
func (s *side) change(text string) (before, after state) {
	before = s.state("db")
	s.act(v1.ActionStop)
	s.setNVRAM(text)
	s.act(v1.ActionStart)
	s.write(0, s.rand.Uint64N(100)*page, 80*page)
	s.write(1, s.rand.Uint64N(50)*page, page)
	return before, s.state("db")
}

// A sync is interrupted at each of its steps. The replica has the old instant or the new one, and the next
// sync is incremental.
func TestFaultAtEachStepOfASync(t *testing.T) {
	for name, arm := range map[string]func(source, standby *side, step int) (happened func() bool){
		"link": func(_, standby *side, step int) func() bool {
			standby.link.cutAt.Store(standby.link.reads.Load() + int64(step))
			return func() bool {
				standby.link.cutAt.Store(0)
				return standby.link.down.Swap(false)
			}
		},
		"standby": func(_, standby *side, step int) func() bool {
			standby.disk.cutAt(step)
			return standby.restartAfterCut
		},
		"source": func(source, _ *side, step int) func() bool {
			source.disk.cutAt(step)
			return func() bool {
				cut := source.restartAfterCut()
				if v, _ := source.c.VMs().Get(source.t.Context(), "db"); v.State != v1.StateRunning {
					source.act(v1.ActionStart)
				}
				return cut
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			twoSides(t, false, func(t *testing.T, source, standby *side) {
				standby.add()
				steps := 0
				for step, happened := 1, true; happened; step += tier.Pick(17, 1, 1) {
					before, after := source.change(string(rune('0' + step)))
					disarm := arm(source, standby, step)
					_, err := standby.trySync()
					happened = disarm()
					got := standby.replicated()
					require.True(t, got.equal(after) || err != nil && got.equal(before), "step %d: %v", step, err)
					require.Empty(t, standby.requireCurrent(), "step %d", step)
					standby.requireNoLeftovers("step %d", step)
					require.Len(t, source.snapshots(), 1, "step %d", step)
					steps++
				}
				require.Greater(t, steps, 1)
				t.Log(steps, "steps")
			})
		})
	}
}

func TestFullPool(t *testing.T) {
	twoSides(t, false, func(t *testing.T, source, standby *side) {
		standby.add()
		before, _ := source.change("second")
		p, name, err := standby.nodes[0].Node.Pools.Volume("main/ballast")
		require.NoError(t, err)
		require.NoError(t, p.Create(name, 64<<20))
		d, err := p.Volume(name)
		require.NoError(t, err)
		for at := uint64(0); ; at += 64 << 10 {
			if all, free := p.Space(); free < pool.ImportReserve(all) {
				break
			}
			require.NoError(t, block.WriteAt(d, bytes.Repeat([]byte{1}, 64<<10), at))
		}
		require.NoError(t, d.Close())
		_, err = standby.trySync()
		require.ErrorContains(t, err, pool.ErrReserve.Error())
		require.Contains(t, standby.list()[0].Error, pool.ErrReserve.Error())
		require.NoError(t, p.Delete(name))
		require.True(t, before.equal(standby.replicated()))
		require.Empty(t, standby.requireCurrent())
	})
}

func TestInterruptedFirstSyncGoesOn(t *testing.T) {
	twoSides(t, false, func(t *testing.T, source, standby *side) {
		standby.set(slowly)
		time.Sleep(15 * time.Second)
		_, err := standby.promote(v1.PromoteReplica{Unplanned: true, Force: true}) // it interrupts the sync
		require.ErrorContains(t, err, "no complete copy yet")
		source.write(0, 0, page)
		require.Empty(t, standby.requireCurrent())
		require.LessOrEqual(t, standby.list()[0].Received, uint64(64<<10+page), "the first disk was there")
	})
}

// The power fails at each step of a promotion, and of a reversal. Repeating the command completes it.
func TestFaultAtEachStepOfAFailover(t *testing.T) {
	twoSides(t, false, func(t *testing.T, a, b *side) {
		b.add()
		for step, happened := 1, true; happened; step += tier.Pick(23, 1, 1) {
			_, want := a.change(string(rune('0' + step)))
			b.sync()
			a.write(0, 0, page) // it diverges
			a.act(v1.ActionStop)
			b.disk.cutAt(step)
			notes, err := b.promote(v1.PromoteReplica{Unplanned: true})
			happened = b.restartAfterCut()
			if len(b.list()) > 0 {
				_, _ = b.trySync() // it must do no harm, but may take the later instant
				notes, err = b.promote(v1.PromoteReplica{Unplanned: true})
			}
			require.NoError(t, err, "step %d", step)
			require.NotContains(t, notes, "will copy all", "step %d", step)
			b.act(v1.ActionStart)
			a.act(v1.ActionStart)
			got := b.state("db")
			require.True(t, got.equal(want) || got.equal(a.state("db")), "step %d", step)
			a.act(v1.ActionStop)
			b.write(0, 7*page, page)

			a.disk.cutAt(step)
			_, _ = a.reverse(false) // it fails if the cut comes
			happened = a.restartAfterCut() || happened
			if v, absent := a.c.VMs().Get(t.Context(), "db"); absent == nil {
				_, err = a.trySync()
				require.Error(t, err, "step %d", step)
				if v.State == v1.StateRunning {
					a.act(v1.ActionStop)
				}
				_, err = a.reverse(false)
				require.NoError(t, err, "step %d", step)
			}
			require.Empty(t, a.requireCurrent(), "step %d", step)
			a.deleteKeptSnapshots()
			a.nodes[0].Node.Housekeeper.Tidy() // the deleted VM's snapshot
			a.requireNoLeftovers("step %d", step)
			require.LessOrEqual(t, a.list()[0].Received, uint64(128<<10), "step %d", step)
			a, b = b, a
		}
	})
}

func (s *side) deleteKeptSnapshots() {
	for _, volume := range s.volumes() {
		if strings.Contains(volume, "@diverged-") || strings.Contains(volume, "@point-") {
			require.NoError(s.t, s.c.Volumes().Delete(s.t.Context(), volume, client.Any))
		}
	}
}
