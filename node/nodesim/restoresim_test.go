package nodesim

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/control/backup/repository"
	"ringo/control/backup/target/targettest"
	"ringo/storage/block"
	"ringo/storage/hydrate"
)

const (
	restoredVM   = "db"
	restoredPath = "/v1/vms/" + restoredVM
	restoredSize = 6*mib + blockSize
	// restoreTime is how long a restore may take once the faults are over. A canceled copy pauses for ten minutes.
	restoreTime = 15 * time.Minute
)

// diskLedger says what each sector may hold: its last flushed content, or that of a later write. A nil content allows
// anything, as after a discard.
type diskLedger [][][]byte

func newDiskLedger(content []byte) (l diskLedger) {
	for sector := range slices.Chunk(content, blockSize) {
		l = append(l, [][]byte{sector})
	}
	return l
}

// wrongSector returns the first sector of data, which was read from sector first on, that the ledger does not allow.
func (l diskLedger) wrongSector(first int, data []byte) (sector int, found bool) {
	for i := range len(data) / blockSize {
		got := data[i*blockSize:][:blockSize]
		if !slices.ContainsFunc(l[first+i], func(may []byte) bool { return may == nil || bytes.Equal(may, got) }) {
			return first + i, true
		}
	}
	return 0, false
}

// restoredGuest reads, writes, discards and flushes all over a disk that is being restored.
type restoredGuest struct {
	*guest
	random *rand.Rand
	ledger diskLedger

	last    instance
	written map[int]bool // the sectors whose last write has completed in that instance, and is not flushed
	flushes int
}

func (g *restoredGuest) start() (stop func()) {
	ctx, cancel := context.WithCancel(g.w.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(time.Duration(g.random.Int64N(int64(writeEvery / 4)))) {
			if all := g.running(); len(all) > 0 {
				g.step(all[len(all)-1])
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

func (g *restoredGuest) step(i instance) {
	disk := i.vm.Backends().Disk(0)
	if disk == nil {
		return
	}
	if i != g.last {
		g.last, g.written = i, map[int]bool{}
	}
	first := g.random.IntN(len(g.ledger))
	count := 1 + g.random.IntN(min(len(g.ledger)-first, []int{8, 8, 1200}[g.random.IntN(3)]))
	data := make([]byte, count*blockSize)
	r := &block.Request{Op: []block.Op{block.Read, block.Write, block.Write, block.Flush, block.Flush, block.WriteZeroes, block.Discard}[g.random.IntN(7)]}
	if r.Op != block.Flush {
		r.Offset, r.Length = uint64(first*blockSize), uint64(len(data))
	}
	if r.Op <= block.Write {
		r.Pieces = [][]byte{data}
	}
	changes := r.Op != block.Read && r.Op != block.Flush
	for n := 0; n < count && changes; n++ {
		content := data[n*blockSize:][:blockSize]
		switch r.Op {
		case block.Write:
			binary.LittleEndian.PutUint64(content, g.random.Uint64())
		case block.Discard:
			content = nil
		}
		g.ledger[first+n] = append(g.ledger[first+n], content)
		delete(g.written, first+n)
	}

	err := block.Do(disk, r)
	switch {
	case errors.Is(err, hydrate.ErrDamaged):
		g.w.failf("%s on %s gets an error from a sound backup: %v", g.name, i.on.name, err)
	case err != nil || !i.runs():
	case changes:
		for n := range count {
			g.written[first+n] = true
		}
	case r.Op == block.Flush:
		for sector := range g.written {
			g.ledger[sector] = g.ledger[sector][len(g.ledger[sector])-1:]
		}
		clear(g.written)
		g.flushes++
	default:
		if sector, found := g.ledger.wrongSector(first, data); found {
			g.w.failf("%s on %s reads wrong data in sector %d", g.name, i.on.name, sector)
		}
	}
}

// restorer restores one VM again and again.
type restorer struct {
	*world
	home    *machine
	volume  string
	content []byte // of the backup
	backup  string // its ID
	guest   *restoredGuest
}

// newRestorer makes a backup of a VM on a volume, deletes the VM, and slows the target down. The VM has HA unless
// protect is nil.
func newRestorer(w *world, volume string, protect *v1.Protect) *restorer {
	a := &restorer{world: w, home: pick(w, w.machines), volume: volume, content: make([]byte, restoredSize)}
	random := rand.NewChaCha8([32]byte{byte(w.rand.Uint64())})
	for part := range slices.Chunk(a.content, 200<<10) {
		if w.rand.IntN(4) > 0 {
			_, _ = random.Read(part)
		}
	}
	p, name, err := a.home.up.Load().node.Pools.Volume(volume)
	require.NoError(w.t, err)
	require.NoError(w.t, p.Import(name, restoredSize, bytes.NewReader(a.content)))
	w.must(a.home, http.MethodPost, "/v1/vms", definition(restoredVM, v1.DefinedDisk{Volume: volume}))
	if protect != nil {
		w.must(a.home, http.MethodPost, restoredPath+"/protect", protect)
	}

	key, _ := repository.NewKey()
	w.addTarget(a.home, key)
	w.must(a.home, http.MethodPut, "/v1/backup-jobs/once", v1.BackupJob{Target: "offsite", Every: "24h", VMs: []string{restoredVM}})
	w.must(a.home, http.MethodPost, "/v1/backup-jobs/once/runs", v1.BackupRun{VMs: []string{restoredVM}})
	time.Sleep(time.Minute)
	w.must(a.home, http.MethodDelete, "/v1/backup-jobs/once", nil)
	all, err := a.home.api.Backups().List(w.t.Context(), "offsite", restoredVM)
	require.NoError(w.t, err)
	require.NotEmpty(w.t, all)
	a.backup = all[len(all)-1].ID
	a.deleteVM()
	a.slowDown()
	return a
}

// addTarget defines the target offsite.
func (w *world) addTarget(m *machine, key string) {
	w.must(m, http.MethodPut, "/v1/secrets/s3", v1.NewSecret{Value: "user:password"})
	w.must(m, http.MethodPut, "/v1/secrets/recovery-key", v1.NewSecret{Value: key})
	w.must(m, http.MethodPut, "/v1/backup-targets/offsite", v1.BackupTarget{URL: "s3://s3.example.com/bucket", Secret: "s3"})
}

// slowDown has the target deliver one part of a pack at a time, so that a restore lasts for some seconds.
func (a *restorer) slowDown() {
	link, each := make(chan struct{}, 1), a.between(200*time.Millisecond, 3*time.Second)
	a.target.always.Store(new(targetFault(func(ctx context.Context, o targettest.Operation) error {
		if o.Kind != targettest.Get || !strings.HasPrefix(o.Name, "packs/") {
			return nil
		}
		select {
		case link <- struct{}{}:
			defer func() { <-link }()
			return delayedBy(each, nil)(ctx, o)
		case <-ctx.Done():
			return ctx.Err()
		}
	})))
}

func (a *restorer) deleteVM() {
	_ = a.ask(a.home, http.MethodPost, restoredPath+"/stop", nil) // it may be off
	a.deleteWithDisks(a.home, restoredVM)
}

func (w *world) deleteWithDisks(m *machine, name string) {
	w.logf("%s is deleted with its disks", name)
	volumes, err := m.api.VMs().DeleteWithDisks(w.t.Context(), name, client.Any, v1.DeleteWithDisks{Snapshots: true})
	if err != nil || volumes[0].Kept != "" {
		w.failf("%s cannot be deleted: %v, %v", name, err, volumes)
	}
}

// begin starts a live restore, and makes its guest.
func (a *restorer) begin() {
	a.must(a.home, http.MethodPost, "/v1/backup-targets/offsite/restores", v1.TargetRestore{Backup: a.backup, Live: true})
	a.guest = &restoredGuest{guest: &guest{w: a.world, name: restoredVM}, random: rand.New(rand.NewPCG(a.rand.Uint64(), 0)), ledger: newDiskLedger(a.content)}
}

// isHalfFilled is false while the VM's node is off.
func (a *restorer) isHalfFilled() bool {
	b := a.home.up.Load()
	return b != nil && b.node.Pools.IsHalfFilled(a.volume)
}

// runWithLiveRestores disturbs live restores into a plain pool or a cluster pool.
func runWithLiveRestores(w *world) {
	defer w.end()
	l := w.randomLayout()
	l.memory = backupMemory
	w.build(l)
	a := newRestorer(w, pick(w, []string{"main", poolName})+"/"+restoredVM, nil)
	for round := 0; round < 3 && !w.failed.Load(); round++ {
		a.begin()
		stop := sync.OnceFunc(a.guest.start())
		for range 3 {
			time.Sleep(w.between(0, 2*time.Second))
			a.logf("half-filled: %v", a.isHalfFilled())
			a.disturb()
		}
		w.work.Wait()
		if w.rand.IntN(4) > 0 {
			w.inTurn(a.awaitWhole, a.mustFlush, func() { a.compare(stop) })
		}
		w.inTurn(a.awaitQuorum, a.deleteVM, a.requireNothingLeft)
		stop()
	}
}

func (a *restorer) disturb() {
	switch a.rand.IntN(8) {
	case 0:
		a.inject(a.targetTrouble, a.home, a.faultTime())
	case 1:
		_ = a.ask(a.home, http.MethodPost, restoredPath+"/stop", nil)
		time.Sleep(a.between(0, 2*time.Second))
		a.startVM()
	case 2:
		a.cancelCopy()
	case 3:
		a.tryForbidden()
	case 4:
		end := a.isolation(a.home)
		time.Sleep(a.faultTime())
		end()
	default:
		a.home.cutPower()
		time.Sleep(a.between(0, 10*time.Second))
		a.home.start()
		a.startVM()
	}
}

// startVM tries until the VM runs.
func (a *restorer) startVM() {
	for end := time.Now().Add(recoveryTime); len(a.guest.running()) == 0; time.Sleep(time.Second / 2) {
		if time.Now().After(end) {
			a.failf("%s does not start", restoredVM)
			return
		}
		_ = a.ask(a.home, http.MethodPost, restoredPath+"/start", nil)
	}
}

func (a *restorer) cancelCopy() {
	tasks, _ := a.home.api.Tasks().List(a.t.Context())
	for _, t := range tasks {
		if t.State == v1.TaskRunning && strings.HasPrefix(t.What, "fetch the rest") {
			_ = a.ask(a.home, http.MethodDelete, "/v1/tasks/"+t.ID, nil)
		}
	}
}

// tryForbidden asks for something that would see the half-filled volume, or take its backup away. The target delivers
// no data meanwhile, so that the restore cannot end.
func (a *restorer) tryForbidden() {
	deliver := a.withholdData()
	defer deliver()
	time.Sleep(40 * time.Second) // what was being fetched has arrived
	if b := a.home.up.Load(); b == nil || !a.isHalfFilled() {
		return
	} else if status, _ := b.node.Pools.Restores.Status(a.volume); status.Size-status.Present < 2*mib { // the guest may fill the rest
		return
	}
	other := a.another(a.home)
	mustFail := func(m *machine, method, path string, body any) {
		if a.ask(m, method, path, body) == nil {
			a.failf("%s %s has succeeded during the restore", method, path)
		}
	}
	mustFail(a.home, http.MethodPost, restoredPath+"/snapshots", v1.NewSnapshot{Name: "early"})
	mustFail(a.home, http.MethodPost, restoredPath+"/move", v1.Move{To: other.name})
	mustFail(a.home, http.MethodPost, restoredPath+"/protect", v1.Protect{})
	mustFail(other, http.MethodDelete, "/v1/backup-targets/offsite/backups/"+a.backup, nil)
}

func (a *restorer) awaitWhole() {
	a.startVM()
	a.await("the restore has not ended", restoreTime, func() bool { return !a.isHalfFilled() })
}

func (a *restorer) mustFlush() {
	goal := a.guest.flushes + 3
	a.await("the guest does not flush", recoveryTime, func() bool { return a.guest.flushes >= goal })
}

func (a *restorer) awaitQuorum() {
	if !(&admin{world: a.world}).settled() {
		time.Sleep(recoveryTime)
	}
}

func (a *restorer) await(failure string, limit time.Duration, done func() bool) {
	for end := time.Now().Add(limit); !done(); time.Sleep(time.Second) {
		if time.Now().After(end) {
			a.failf("%s within %v", failure, limit)
			return
		}
	}
}

// compare reads the bare volume, after one more power cut.
func (a *restorer) compare(stopGuest func()) {
	stopGuest()
	a.home.cutPower()
	a.home.start()
	a.awaitQuorum()
	_ = a.ask(a.home, http.MethodPost, restoredPath+"/stop", nil)
	var volume bytes.Buffer
	if err := a.home.api.Download(a.t.Context(), a.volume, &volume, nil); err != nil || volume.Len() != restoredSize {
		a.failf("the restored volume cannot be read: %v", err)
	} else if sector, found := a.guest.ledger.wrongSector(0, volume.Bytes()); found {
		a.failf("the restored volume has wrong data in sector %d", sector)
	}
}

func (a *restorer) requireNothingLeft() {
	a.await("the restore has not gone with its VM", 5*time.Second, func() bool {
		pools := a.home.up.Load().node.Pools
		volumes, stray := pools.HalfFilled()
		_, known := pools.Restores.Status(a.volume)
		return len(volumes)+len(stray) == 0 && !known
	})
}
