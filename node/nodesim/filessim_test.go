package nodesim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/backup/catalog"
	"ringo/control/backup/files"
	"ringo/control/backup/repository"
	"ringo/node/admission"
	"ringo/storage/block"
)

const (
	browsedVM   = "db"
	browsedPath = "/v1/vms/" + browsedVM
	browsedSize = 2 * mib
	browsedJob  = "/v1/backup-jobs/browsed"
	// filesAnswerTime is the limit of a request for files, with a little for the way.
	filesAnswerTime = 105 * time.Second
)

// fileSource is a backup or a snapshot, with the content of its one file.
type fileSource struct {
	v1.FileSource
	content []byte
}

func (s *fileSource) String() string { return s.Backup + s.Snapshot }

func (s *fileSource) path() string {
	if s.Snapshot != "" {
		return browsedPath + "/snapshots/" + s.Snapshot
	}
	return "/v1/backup-targets/offsite/backups/" + s.Backup
}

// browser downloads files from the backups and snapshots of a VM that is off.
type browser struct {
	*world
	home    *machine
	volume  string
	sources []*fileSource
	// mayLeaveHolds says that a node may have been unable to release a hold, which then lapses.
	mayLeaveHolds bool
}

// runWithFiles disturbs downloads of files. A node has the memory for two helpers, or for more than it may start.
func runWithFiles(w *world) {
	defer w.end()
	l := w.randomLayout()
	l.memory = pick(w, []uint64{1200 * mib, 2600 * mib})
	w.restartsLive = true
	w.build(l)
	a := newBrowser(w, pick(w, []string{"main", poolName})+"/"+browsedVM)
	faults := []func(){a.closeHelper, a.crashHelper, a.deleteSnapshot}
	if w.rand.IntN(3) > 0 {
		faults = append(faults, a.cutPower, a.restartLive, a.troubleTarget, a.hangDisk)
	}
	for range 8 {
		for range 1 + w.rand.IntN(4) {
			a.beginDownload()
			time.Sleep(w.between(0, time.Second))
		}
		time.Sleep(w.between(0, 8*time.Second))
		pick(w, faults)()
	}
	w.work.Wait()
	w.inTurn(a.awaitQuorum, a.awaitIdleEnd, a.readEach, a.pruneDuringDownload, a.requireNothingReserved, a.requireNothingHeld)
}

func newBrowser(w *world, volume string) *browser {
	a := &browser{world: w, home: pick(w, w.machines), volume: volume}
	p, name, err := a.home.up.Load().node.Pools.Volume(volume)
	require.NoError(w.t, err)
	require.NoError(w.t, p.Import(name, browsedSize, bytes.NewReader(make([]byte, browsedSize))))
	d := definition(browsedVM, v1.DefinedDisk{Volume: volume})
	d.Autostart = false
	w.must(a.home, http.MethodPost, "/v1/vms", d)
	key, _ := repository.NewKey()
	w.addTarget(a.home, key)
	a.keepBackups(10)
	for i := range 3 {
		content, snapshot := a.rewrite(), fmt.Sprint("s", i)
		w.must(a.home, http.MethodPost, browsedPath+"/snapshots", v1.NewSnapshot{Name: snapshot})
		backups := a.backUp()
		a.sources = append(a.sources,
			&fileSource{v1.FileSource{VM: browsedVM, Snapshot: snapshot}, content},
			&fileSource{v1.FileSource{Target: "offsite", Backup: backups[len(backups)-1]}, content})
	}
	return a
}

// rewrite gives the volume a new content, and returns the file that a helper finds in it.
func (a *browser) rewrite() []byte {
	content := make([]byte, browsedSize)
	_, _ = rand.NewChaCha8([32]byte{byte(a.rand.Uint64()), byte(len(a.sources))}).Read(content)
	p, name, err := a.home.up.Load().node.Pools.Volume(a.volume)
	require.NoError(a.t, err)
	disk, err := p.Volume(name)
	require.NoError(a.t, err)
	require.NoError(a.t, errors.Join(block.WriteAt(disk, content, 0), block.Sync(disk), disk.Close()))
	return content[blockSize:]
}

func (a *browser) keepBackups(n int) {
	a.must(a.home, http.MethodPut, browsedJob, v1.BackupJob{Target: "offsite", At: []string{"23:00"}, VMs: []string{browsedVM}, KeepLast: n})
}

// backUp runs the job, which also prunes. It returns the IDs of all backups, the oldest first.
func (a *browser) backUp() (ids []string) {
	a.must(a.home, http.MethodPost, browsedJob+"/runs", v1.BackupRun{VMs: []string{browsedVM}})
	time.Sleep(30 * time.Second)
	all, err := a.home.api.Backups().List(a.t.Context(), "offsite", browsedVM)
	require.NoError(a.t, err)
	for _, b := range all {
		ids = append(ids, b.ID)
	}
	return ids
}

// nodeFor returns the node that is asked for a source. Most requests go to one, so that its limits are met.
func (a *browser) nodeFor(s *fileSource) *machine {
	if s.Snapshot != "" || a.rand.IntN(4) > 0 {
		return a.home
	}
	return pick(a.world, a.machines)
}

// download fails the run if a node answers too late, or if a download that is not whole ends without an error.
func (a *browser) download(ctx context.Context, m *machine, s *fileSource) (err error) {
	a.logf("%s is asked for the file in %s", m.name, s)
	defer func() { a.logf("the download of %s from %s ends: %v", s, m.name, err) }()
	b, began := m.up.Load(), time.Now()
	file, err := m.api.Files(s.FileSource).Open(ctx, "/disk", "")
	if took := time.Since(began); took > filesAnswerTime && b != nil && m.up.Load() == b {
		a.failf("%s has answered a request for %s after %v", m.name, s, took)
	}
	if err != nil {
		return err
	}
	defer file.Close()
	got, err := io.ReadAll(file)
	if !bytes.HasPrefix(s.content, got) || err == nil && len(got) < len(s.content) {
		a.failf("%s has delivered a wrong file of %s", m.name, s)
	}
	return err
}

// beginDownload starts a client, which may leave early.
func (a *browser) beginDownload() {
	s := pick(a.world, a.sources)
	m, patience := a.nodeFor(s), pick(a.world, []time.Duration{a.between(0, 8*time.Second), 5 * time.Minute, 5 * time.Minute})
	a.background(func() {
		ctx, leave := context.WithTimeout(context.Background(), patience)
		defer leave()
		_ = a.download(ctx, m, s)
	})
}

func (a *browser) closeHelper() {
	s := pick(a.world, a.sources)
	m := a.nodeFor(s)
	a.background(func() {
		ctx, cancel := context.WithTimeout(context.Background(), filesAnswerTime)
		defer cancel()
		a.logf("%s has closed the helper of %s: %v", m.name, s, m.api.Files(s.FileSource).Close(ctx))
	})
}

func (a *browser) crashHelper() {
	if b := a.home.up.Load(); b != nil && b.files.last.Load() != nil {
		a.logf("a helper of %s crashes", a.home.name)
		b.files.last.Load().crash(errors.New("kernel BUG"))
	}
}

// deleteSnapshot asks for that whether the snapshot is being read or not. One that is refused as in use stays readable.
func (a *browser) deleteSnapshot() {
	s := pick(a.world, a.sources)
	if s.Snapshot == "" || s == a.sources[0] {
		return
	}
	if v1.CodeOf(a.ask(a.home, http.MethodDelete, s.path(), nil)) != errcode.InUse {
		a.sources = slices.DeleteFunc(a.sources, func(other *fileSource) bool { return other == s })
		a.background(func() { _ = a.download(context.Background(), a.home, s) }) // its helper may still run
	}
}

func (a *browser) cutPower() {
	a.mayLeaveHolds = true
	a.inject(a.powerLoss, a.home, a.between(0, 10*time.Second))
}

func (a *browser) restartLive() {
	a.mayLeaveHolds = true
	_ = a.ask(a.home, http.MethodPost, "/v1/node/live-restart", nil)
}

func (a *browser) troubleTarget() {
	a.mayLeaveHolds = true
	a.inject(a.targetTrouble, a.home, a.faultTime())
}

// hangDisk hangs the disk of the pool main, at times for longer than a request waits.
func (a *browser) hangDisk() {
	hang := func(m *machine) func() { return a.all("the pool of "+m.name+" hangs", []func(){m.disks[0].hang()}) }
	a.inject(hang, a.home, pick(a.world, []time.Duration{a.faultTime(), 2 * filesAnswerTime}))
}

func (a *browser) awaitQuorum() {
	if !(&admin{world: a.world}).settled() {
		time.Sleep(recoveryTime)
	}
}

func (a *browser) mustDownload(m *machine, s *fileSource) {
	if err := a.download(a.t.Context(), m, s); err != nil {
		a.failf("without a fault, the file in %s cannot be read: %v", s, err)
	}
}

func (a *browser) readEach() {
	for _, s := range a.sources {
		a.mustDownload(a.home, s)
		a.mustClose(a.home, s)
	}
}

func (a *browser) mustClose(m *machine, s *fileSource) {
	if err := m.api.Files(s.FileSource).Close(a.t.Context()); err != nil {
		a.failf("without a fault, the helper of %s cannot be closed: %v", s, err)
	}
}

// pruneDuringDownload has another node try to remove the oldest backup while it is read.
func (a *browser) pruneDuringDownload() {
	s := a.sources[slices.IndexFunc(a.sources, func(s *fileSource) bool { return s.Backup != "" })]
	reader := a.another(a.home)
	a.background(func() { a.mustDownload(reader, s) })
	time.Sleep(helperBoot + 2*time.Second)
	if a.ask(a.home, http.MethodDelete, s.path(), nil) == nil {
		a.failf("%s was deleted while it was read", s)
	}
	a.keepBackups(1)
	a.rewrite()
	left := a.backUp()
	if !slices.Contains(left, s.Backup) {
		a.failf("%s was pruned while a helper had it", s)
	}
	if len(left) > 2 && !a.mayLeaveHolds {
		a.failf("backups that nobody reads were not pruned: %v", left)
	}
	a.work.Wait()
	a.mustClose(reader, s)
	a.sources = slices.DeleteFunc(a.sources, func(s *fileSource) bool { return s.Backup != "" && !slices.Contains(left, s.Backup) })
}

func (a *browser) awaitIdleEnd() {
	time.Sleep(files.IdleTime + time.Minute)
	a.requireNothingReserved()
}

func (a *browser) requireNothingReserved() {
	const plots = 64 << 10 // of the one VM, which has them while it is off; a helper has megabytes
	for _, m := range a.machines {
		b := m.up.Load()
		u := b.node.Memory.Usage()
		reserved := u.Total - u.Free - u.Heap.Borrowed
		if reserved > 0 || u.Heap.Owners[admission.VMs] > plots || b.files.running.Load() > 0 {
			a.failf("%s still has %d helpers, and has reserved memory: %+v", m.name, b.files.running.Load(), u)
		}
		if management := u.Heap.Owners[admission.API]; management > 4*mib { // a request for files has 8 MiB
			a.failf("the management of %s still has %d bytes", m.name, management)
		}
	}
}

func (a *browser) requireNothingHeld() {
	a.mustDelete(func(s *fileSource) bool { return s.Snapshot != "" })
	if a.mayLeaveHolds {
		for _, m := range a.machines { // hours pass much faster so
			m.cutPower()
		}
		time.Sleep(catalog.ReaderTerm)
		for _, m := range a.machines {
			m.start()
		}
		a.awaitQuorum()
	}
	a.mustDelete(func(s *fileSource) bool { return s.Backup != "" })
}

func (a *browser) mustDelete(selects func(*fileSource) bool) {
	for _, s := range a.sources {
		if !selects(s) {
			continue
		}
		if err := a.ask(a.home, http.MethodDelete, s.path(), nil); err != nil {
			a.failf("%s is still held: %v", s, err)
		}
	}
}
