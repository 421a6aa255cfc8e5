package repository

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/control/backup/backuptest"
	"ringo/control/backup/target/targettest"
	"ringo/testkit/tier"
)

// history returns a bed with three backups on two pages that share packs, and changes for a fourth.
func history(t *testing.T) (b *bed, ids []string) {
	b = newBed(t, pageSpan+regionSize)
	b.vm.Write(regionBlocks, 2, 1)
	for seed := range uint64(3) {
		b.vm.Write(0, 2, 2+seed)
		b.vm.Write(pageBlocks+seed, 1, 2+seed)
		ids = append(ids, b.run().ID)
	}
	b.vm.Write(1, 2, 9)
	return b, ids
}

// requireRecovery checks that the next backup and prune succeed, and leave nothing else.
func (b *bed) requireRecovery() {
	b.Helper()
	b.vm.Write(5, 1, 11)
	last := b.run()
	b.prune(keepLast(1))
	require.Equal(b, []string{last.ID}, b.restoreAll())
	b.requireTidy(last)
}

// atEachOperation runs a case on a copy of the bed for n from 1 on, until its client makes fewer operations.
func (b *bed) atEachOperation(run func(b *bed, client *targettest.Memory, n int)) {
	for n := 1; ; n++ {
		c := b.clone()
		client := c.store.Client()
		b.Logf("operation %d", n)
		run(c, client, n)
		if client.Counts().Operations < n {
			require.Greater(b, n, 10)
			return
		}
	}
}

func eachFault(t *testing.T, run func(*testing.T, targettest.Faults)) {
	all := []targettest.Faults{{Crash: true, LoseAnswer: true}, {}, {LoseAnswer: true}, {Crash: true}}
	for _, f := range tier.Pick(all[:1], all, all) {
		t.Run(fmt.Sprintf("crash=%v,lost=%v", f.Crash, f.LoseAnswer), func(t *testing.T) { run(t, f) })
	}
}

func TestAFaultAtAnyStepOfABackup(t *testing.T) {
	eachFault(t, func(t *testing.T, f targettest.Faults) {
		b, earlier := history(t)
		b.atEachOperation(func(b *bed, client *targettest.Memory, n int) {
			f.FailAt = n
			client.SetFaults(f)
			made, err := b.vm.Engine(b.through(client)).Run(t.Context())
			ids := b.restoreAll()
			require.Subset(t, ids, earlier)
			if err == nil {
				require.Contains(t, ids, made.ID)
			}
			b.requireRecovery()
		})
	})
}

func TestAFaultAtAnyStepOfAPrune(t *testing.T) {
	eachFault(t, func(t *testing.T, f targettest.Faults) {
		b, earlier := history(t)
		b.atEachOperation(func(b *bed, client *targettest.Memory, n int) {
			f.FailAt = n
			client.SetFaults(f)
			result, _ := b.through(client).Prune(t.Context(), "web", keepLast(1))
			ids := b.restoreAll()
			require.Contains(t, ids, earlier[2])
			for _, id := range result.Removed {
				require.NotContains(t, ids, id)
			}
			b.requireRecovery()
		})
	})
}

// before runs f ahead of a client's operation with a number.
func before(client *targettest.Memory, n int, f func()) {
	client.SetFaults(targettest.Faults{Before: func(_ context.Context, o targettest.Operation) error {
		if o.Number == n {
			f()
		}
		return nil
	}})
}

// The prune removes even the backup's base.
func TestAPruneAtAnyStepOfABackup(t *testing.T) {
	b, earlier := history(t)
	b.atEachOperation(func(b *bed, client *targettest.Memory, n int) {
		before(client, n, func() {
			_, err := b.repo.Prune(t.Context(), "web", PruneOptions{Delete: earlier})
			assert.NoError(t, err)
		})
		made, err := b.vm.Engine(b.through(client)).Run(t.Context())
		require.NoError(t, err)
		require.Contains(t, b.restoreAll(), made.ID)
	})
}

func TestABackupAtAnyStepOfAPrune(t *testing.T) {
	b, earlier := history(t)
	b.atEachOperation(func(b *bed, client *targettest.Memory, n int) {
		var want []string
		before(client, n, func() {
			if made, err := b.engine().Run(t.Context()); assert.NoError(t, err) {
				want = []string{made.ID}
			}
		})
		_, err := b.through(client).Prune(t.Context(), "web", PruneOptions{Delete: earlier})
		require.NoError(t, err)
		require.Equal(t, want, b.restoreAll())
	})
}

// pausable is a client that runs on a goroutine of its own, and stops before one of its operations.
type pausable struct {
	resume, done chan struct{}
	client       *targettest.Memory
}

func (b *bed) startUntil(n int, run func(*Repository)) *pausable {
	return b.startWith(targettest.Faults{}, n, run)
}

func (b *bed) startWith(f targettest.Faults, n int, run func(*Repository)) *pausable {
	p := &pausable{make(chan struct{}), make(chan struct{}), b.store.Client()}
	f.Before = func(_ context.Context, o targettest.Operation) error {
		if o.Number >= n {
			<-p.resume
		}
		return nil
	}
	p.client.SetFaults(f)
	go func() {
		defer close(p.done)
		run(b.through(p.client))
	}()
	synctest.Wait()
	return p
}

// finish reports whether the client had stopped.
func (p *pausable) finish(n int) bool {
	close(p.resume)
	<-p.done
	return p.client.Counts().Operations >= n
}

// A backup stops at any step; a prune removes its base and its partial manifest, and stops at any step; then
// the backup ends, and then the prune. Only the protocol of the commit protects such a backup.
func TestEachOverlapOfABackupAndAPrune(t *testing.T) {
	tier.Long(t)
	synctest.Test(t, func(t *testing.T) {
		start, earlier := history(t)
		for i, backupStopped := 1, true; backupStopped; i++ {
			for j, pruneStopped := 1, true; pruneStopped; j++ {
				b, want := start.clone(), []string{}
				first := b.startUntil(i, func(r *Repository) {
					if made, err := b.vm.Engine(r).Run(t.Context()); err == nil {
						want = append(want, made.ID)
					}
				})
				ids := slices.Clone(earlier)
				if partials, _ := b.repo.Partials(t.Context()); len(partials) > 0 {
					ids = append(ids, partials[0].ID)
				}
				second := b.startUntil(j, func(r *Repository) { _, _ = r.Prune(t.Context(), "web", PruneOptions{Delete: ids}) })
				backupStopped, pruneStopped = first.finish(i), second.finish(j)
				require.Subset(t, b.restoreAll(), want, "backup at %d, prune at %d", i, j)
			}
		}
	})
}

func TestAFullSlowOrVanishedTarget(t *testing.T) {
	for name, c := range map[string]struct {
		faults targettest.Faults
		want   error
	}{
		"full":     {targettest.Faults{Capacity: 1}, targettest.ErrFull},
		"filling":  {targettest.Faults{Capacity: 128 << 10}, targettest.ErrFull},
		"vanished": {targettest.Faults{Vanished: true}, targettest.ErrVanished},
		"hanging":  {targettest.Faults{Hanging: true}, targettest.ErrVanished},
		"too slow": {targettest.Faults{Delay: 5 * time.Minute}, context.DeadlineExceeded},
		"slow":     {targettest.Faults{Delay: time.Minute}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b, earlier := history(t)
				b.vm.Write(100, 64, 1)
				b.store.SetFaults(c.faults)
				ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
				defer cancel()
				_, err := b.engine().Run(ctx)
				require.ErrorIs(t, err, c.want)
				b.store.SetFaults(targettest.Faults{})
				require.Subset(t, b.restoreAll(), earlier)
				b.requireRecovery()
			})
		})
	}
}

func TestAPruneMakesRoomInAFullTarget(t *testing.T) {
	b, earlier := history(t)
	b.vm.Write(0, 64, 1)
	b.run()
	b.vm.Write(0, 64, 3)
	last := b.run()
	b.store.SetFaults(targettest.Faults{Capacity: b.store.Size()})
	require.Subset(t, b.prune(keepLast(1)).Removed, earlier)
	b.requireTidy(last)
	b.requireRecovery()
}

func TestAnInterruptedBackupIsResumed(t *testing.T) {
	b := newBed(t, 2*pageSpan)
	b.vm.Write(0, 200, 1)
	b.vm.Write(pageBlocks, 50, 1)
	b.store.SetFaults(targettest.Faults{Capacity: 220 * block})
	_, err := b.engine().Run(t.Context())
	require.ErrorIs(t, err, targettest.ErrFull)
	b.store.SetFaults(targettest.Faults{})
	b.prune(keepLast(1))
	b.vm.TakeRead()
	b.run()
	require.EqualValues(t, 50*block, b.vm.TakeRead())
	require.Len(t, b.restoreAll(), 2)
}

// One client makes backups while two prune, all with random delays, failures and crashes. At each moment, each
// listed backup restores, and so does the last one that was reported as complete.
func TestBackupsAndPrunesAtOnce(t *testing.T) {
	for seed := range tier.Pick[uint64](1, 20, 2000) {
		synctest.Test(t, func(t *testing.T) {
			t.Logf("seed %d", seed)
			b, earlier := history(t)
			var mu sync.Mutex // guards what follows
			r, reported := rand.New(rand.NewPCG(seed, 2)), earlier[2]
			random := func(n int) int {
				mu.Lock()
				defer mu.Unlock()
				return r.IntN(n)
			}
			var clients sync.WaitGroup
			repeat := func(run func(*Repository)) {
				clients.Go(func() {
					for range 10 {
						client := b.store.Client()
						client.SetFaults(targettest.Faults{FailAt: random(100), Crash: random(2) == 0, LoseAnswer: random(2) == 0,
							Before: func(context.Context, targettest.Operation) error {
								time.Sleep(time.Millisecond << random(16))
								return nil
							}})
						run(b.through(client))
					}
				})
			}
			repeat(func(repo *Repository) {
				b.vm.Write(uint64(random(2)*pageBlocks+random(3)), uint64(random(3)), uint64(random(50)))
				if random(4) == 0 {
					b.vm.LoseSnapshots()
				}
				if made, err := b.vm.Engine(repo).Run(t.Context()); err == nil {
					mu.Lock()
					defer mu.Unlock()
					reported = made.ID
				}
			})
			for range 2 {
				repeat(func(repo *Repository) { _, _ = repo.Prune(t.Context(), "web", keepLast(1+random(2))) })
			}
			done := make(chan struct{})
			go func() {
				clients.Wait()
				close(done)
			}()
			for running := true; running; {
				select {
				case <-done:
					running = false
				case <-time.After(20 * time.Second):
				}
				synctest.Wait()
				mu.Lock()
				last := reported[:len("web/"+timeFormat)]
				mu.Unlock()
				ids := b.restoreAll()
				require.NotEmpty(t, ids)
				require.GreaterOrEqual(t, ids[len(ids)-1], last)
			}
			b.requireRecovery()
		})
	}
}

func TestLocksCoverAllThatABackupNeeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := targettest.NewMemory()
		store.LockTime = 8 * day
		b := bedOn(t, backuptest.NewVM("web", 2*pageSpan), store)
		b.vm.Write(pageBlocks, 4, 1)
		first := b.run()
		time.Sleep(7 * day)
		b.vm.Write(0, 4, 3)
		second := b.run()
		require.Equal(t, []string{first.ID}, b.prune(keepLast(1)).Locked)
		time.Sleep(7 * day)
		require.Equal(t, []string{first.ID}, b.prune(keepLast(1)).Removed)

		for _, name := range store.Names("") {
			_ = store.Delete(t.Context(), name) // the locked ones stay
		}
		b.repo = open(t, store)
		require.Equal(t, []string{second.ID}, b.restoreAll())
	})
}
