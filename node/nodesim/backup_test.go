package nodesim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/control/backup"
	"ringo/ctl/transfer"
	"ringo/storage/block"
	"ringo/storage/pool"
	"ringo/testkit/tier"
)

func newFolder(t *testing.T) *backup.Folder {
	f, err := backup.Open(t.Context(), t.TempDir(), backup.Add, nil)
	require.NoError(t, err)
	t.Cleanup(f.Close)
	return f
}

// warmCompressor has the folder's compressor make its channels outside the simulated time.
func warmCompressor(t *testing.T) {
	f := newFolder(t)
	d, err := backup.NewDisk(v1.ExportDisk{Size: mib, Sector: 512}, nil)
	require.NoError(t, err)
	to := f.Writer(&d)
	require.NoError(t, errors.Join(to.Write(0, 0, bytes.Repeat([]byte{1}, mib)), to.Finish()))
	_, err = f.Reader(&d).ReadAt(make([]byte, 1), 0)
	require.NoError(t, err)
}

func (w *world) backupJob(f *backup.Folder, name string) backup.Engine {
	return backup.Engine{To: f, VM: name, Origin: "office", Note: w.logf}
}

// TestBackupsThroughEverything mixes operations on an HA VM, and compares each backup, and the disk
// itself, with a model.
func TestBackupsThroughEverything(t *testing.T) {
	tier.Long(t)
	warmCompressor(t)
	for seed := range 6 {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			kind := []int{oneArray, twoArrays, ownDisks}[seed%3]
			scenario(t, layout{kind: kind, nodes: 3, lunSize: 128 * mib}, func(t *testing.T, w *world) { mixOperations(t, w, seed) })
		})
	}
}

func mixOperations(t *testing.T, w *world, seed int) {
	for range seed {
		w.rand.Uint64()
	}
	const path = "/v1/vms/web"
	a, f, volume := w.machines[0], newFolder(t), "web"
	model, snapshots := bytes.Repeat([]byte{'T'}, 2*mib+4096), map[string][]byte{}
	require.NoError(t, a.pool().Import("template", uint64(len(model)), bytes.NewReader(model)))
	require.NoError(t, a.pool().Seal("template"))
	require.NoError(t, a.pool().Copy("template", volume, pool.CopyOptions{Progress: func(uint64) error { return nil }}))
	w.protect(definition("web", onPool(volume)))
	v := bareVM{&guest{w: w, name: "web"}}
	at := func() *machine { return v.await(10 * latency).on }
	same := func(what string, got []byte) {
		require.True(t, bytes.Equal(model, got), "%s: %v, not %v", what, countKiB(got), countKiB(model))
	}
	backUp := func(through *machine) {
		made, err := transfer.Run(t.Context(), through.api, w.backupJob(f, "web"))
		require.NoError(t, err)
		d := &made.VM.Disks[0]
		got, err := io.ReadAll(io.NewSectionReader(f.Reader(d), 0, int64(d.Size)))
		require.NoError(t, err)
		t.Logf("a backup, incremental: %v", d.Incremental)
		same("the backup", got)
	}
	for step := range 30 {
		d := v.disk(0)
		for range 4 {
			from := w.rand.IntN(len(model)/512) * 512
			part := model[from:min(from+512*(1+w.rand.IntN(600)), len(model))]
			r := &block.Request{Op: block.Write, Offset: uint64(from), Length: uint64(len(part))}
			switch w.rand.IntN(4) {
			case 0:
				clear(part)
				r.Op, r.Unmap = block.WriteZeroes, w.rand.IntN(2) == 0
			case 1: // what a discard leaves is read back
				r.Op = block.Discard
			default:
				copy(part, bytes.Repeat([]byte{byte('a' + step%26)}, len(part)))
				r.Pieces = [][]byte{bytes.Clone(part)}
			}
			require.NoError(t, block.Do(d, r))
			if r.Op == block.Discard {
				require.NoError(t, block.ReadAt(d, part, r.Offset))
			}
		}
		require.NoError(t, block.Sync(d))
		m, name := at(), fmt.Sprint("s", w.rand.IntN(2))
		switch w.rand.IntN(12) {
		case 0:
			w.must(m, http.MethodPost, path+"/move", v1.Move{To: w.another(m).name})
		case 1:
			w.awaitWhole()
			m.cutPower()
			time.Sleep(15 * time.Second)
			m.start()
			time.Sleep(15 * time.Second)
		case 2:
			model = append(model, make([]byte, 512*(1+w.rand.IntN(1000)))...)
			w.must(w.another(m), http.MethodPatch, "/v1/volumes/shared/"+volume, v1.VolumeChange{Size: uint64(len(model))})
			time.Sleep(time.Second)
		case 3, 4:
			if snapshots[name] == nil {
				snapshots[name] = bytes.Clone(model)
				w.must(m, http.MethodPost, path+"/snapshots", v1.NewSnapshot{Name: name})
				break
			}
			model = bytes.Clone(snapshots[name])
			w.must(m, http.MethodPost, path+"/snapshots/"+name+"/revert", nil)
		case 5:
			for name := range snapshots {
				w.must(m, http.MethodDelete, path+"/snapshots/"+name, nil)
			}
			clear(snapshots)
			if w.rand.IntN(2) == 0 {
				volume = fmt.Sprint("web", step)
				w.must(m, http.MethodPost, path+"/disks/0/move", v1.DiskMove{Volume: "shared/" + volume, DeleteSource: true})
			}
		case 6:
			w.must(m, http.MethodPost, path+"/stop", nil)
			time.Sleep(time.Second)
			backUp(w.another(m))
			w.must(m, http.MethodPost, path+"/start", nil)
		case 7: // a backup that a migration interrupts
			j, moved := w.backupJob(f, "web"), false
			ctx, cancel := context.WithCancel(t.Context())
			j.Progress = func(int, uint64, uint64) {
				if !moved {
					moved = true
					w.must(m, http.MethodPost, path+"/move", v1.Move{To: w.another(m).name})
					cancel()
				}
			}
			_, err := transfer.Run(ctx, m.api, j)
			cancel()
			w.logf("the backup ends: %v", err)
		case 8:
			if w.layout.kind == twoArrays {
				w.awaitWhole()
				back := w.turnOff(w.rand.IntN(2))
				time.Sleep(30 * time.Second)
				backUp(m)
				back()
			}
		default:
			backUp(m)
		}
		same("the disk", readDisk(t, v.disk(0)))
	}
	backUp(at())
	w.must(a, http.MethodPost, path+"/stop", nil)
	w.awaitWhole()
	(&poolAdmin{admin: &admin{world: w}}).check()
}

// TestHotPlug adds cluster volumes around live migrations and failovers.
func TestHotPlug(t *testing.T) {
	tier.Long(t)
	scenario(t, layout{kind: twoArrays, nodes: 3}, func(t *testing.T, w *world) {
		a := w.machines[0]
		for _, name := range []string{"web", "d1", "d2", "d3"} {
			require.NoError(t, a.pool().Create(name, mib))
		}
		d := definition("web", onPool("web"))
		d.Machine, d.Memory = "ringo-3", 8*mib
		w.protect(d)
		v := bareVM{&guest{w: w, name: "web"}}
		for i := 1; i <= 3; i++ {
			m := v.await(latency).on
			d.Disks = append(d.Disks, onPool(fmt.Sprint("d", i)))
			if i == 2 { // during a migration
				w.background(func() {
					time.Sleep(5 * latency)
					_ = w.ask(m, http.MethodPut, "/v1/vms/web", d)
				})
				w.must(m, http.MethodPost, "/v1/vms/web/move", v1.Move{To: w.another(m).name, Limit: slowCopy})
			} else {
				w.must(m, http.MethodPut, "/v1/vms/web", d)
			}
			time.Sleep(15 * time.Second)
			require.NotNil(t, v.disk(i), "disk %d", i)
			fillDisk(t, v.disk(i), 0, mib, byte('0'+i))
			m = v.await(latency).on
			if i == 3 {
				m.cutPower()
				time.Sleep(10 * time.Second)
			} else {
				w.must(m, http.MethodPost, "/v1/vms/web/move", v1.Move{To: w.another(m).name})
			}
			for n := 1; n <= i; n++ {
				require.Equal(t, map[string]int{fmt.Sprint(n): 1024}, countKiB(readDisk(t, v.disk(n))))
			}
		}
	})
}

func TestBackupJobThroughFaults(t *testing.T) {
	tier.Long(t)
	for seed := range 9 {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			scenario(t, layout{kind: []int{oneArray, twoArrays, ownDisks}[seed%3], nodes: 3, memory: backupMemory}, func(t *testing.T, w *world) {
				for range seed {
					w.rand.Uint64()
				}
				for i, name := range []string{plainVM, mirroredVM, "third"} {
					w.protectedGuest(w.machines[i], name, w.layout.copies())
				}
				a := &poolAdmin{admin: &admin{world: w}}
				w.inTurn(a.backUpThroughFaults, a.check)
			})
		})
	}
}
