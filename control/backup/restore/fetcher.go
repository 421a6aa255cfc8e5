package restore

import (
	"context"
	"crypto/rand"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"ringo/control/backup/catalog"
	"ringo/control/cluster/peers"
	"ringo/control/event"
	"ringo/control/task"
	"ringo/control/vm/ha"
	"ringo/internal/wait"
	"ringo/memory/budget"
	"ringo/node"
	"ringo/node/log"
	"ringo/node/storage"
	"ringo/node/vm"
	"ringo/storage/hydrate"
)

const (
	// liveTerm is the term of a live restore's hold. If the backup is pruned while the node is off, the VM is lost,
	// so the hold has to outlast the repair of a node.
	liveTerm = 14 * 24 * time.Hour
	// scanInterval is the time between two looks for half-filled volumes.
	scanInterval = 10 * time.Second
)

// Fetcher carries live restores on: it reads their backups for the guests, holds those backups, and runs the tasks that
// fetch the rest. Its state follows from the half-filled volumes in the pools, so it resumes after a restart.
type Fetcher struct {
	Node    *node.Node
	Cluster *peers.Cluster
	Events  *event.Feed
	Tasks   *task.Manager
	Heap    *budget.Account
	Log     *log.Source
	HA      *ha.Manager
	Targets *catalog.Manager

	changed wait.Signal

	mu         sync.Mutex // guards what follows, and the fields of the restores
	restores   map[string]*liveRestore
	unreadable map[string]error // the volumes whose maps cannot be read
}

// liveRestore is the state of the volumes that share a storage.RestoreOrigin.Restore.
type liveRestore struct {
	origin storage.RestoreOrigin // of any of its disks
	source *backupSource

	preparing bool     // its volumes and its VM are being made
	user      string   // who has started it; empty after a restart
	volumes   []string // those that were half-filled at the last scan
	hold      *catalog.Hold
	holdErr   error // why there is no hold
	holdTried time.Time

	task     *task.Task // nil unless the copy runs
	advanced time.Time  // when that task has last made progress
	failure  error      // of the last task
	pause    time.Duration
	retryAt  time.Time
}

// restoreOf returns the restore to which a volume belongs.
func (f *Fetcher) restoreOf(o storage.RestoreOrigin) *liveRestore {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.register(o)
}

// register is restoreOf for a caller that holds mu.
func (f *Fetcher) register(o storage.RestoreOrigin) *liveRestore {
	if f.restores == nil {
		f.restores = map[string]*liveRestore{}
	}
	if f.restores[o.Restore] == nil {
		f.restores[o.Restore] = &liveRestore{origin: o, source: newBackupSource(f.Targets, f.Heap, o)}
	}
	return f.restores[o.Restore]
}

// Source implements storage.RestoreSource.
func (f *Fetcher) Source(o storage.RestoreOrigin) (hydrate.Source, error) {
	return diskSource{f.restoreOf(o).source, o.Disk}, nil
}

// begin registers a new restore, and reserves its memory. The caller makes its volumes and its VM, and then calls
// prepared, also after a failure.
func (f *Fetcher) begin(user string, o storage.RestoreOrigin) (r *liveRestore, _ error) {
	o.Restore = rand.Text()
	f.update(func() {
		r = f.register(o)
		r.user, r.preparing = user, true
	})
	if err := r.source.reserve(); err != nil {
		f.end(r, false)
		return nil, err
	}
	return r, nil
}

// prepared lets the copy of the volumes begin. If none of them is half-filled, the restore ends.
func (f *Fetcher) prepared(r *liveRestore, volumes []string) {
	if !slices.ContainsFunc(volumes, f.Node.Pools.IsHalfFilled) {
		f.end(r, true)
		return
	}
	f.update(func() { r.preparing = false })
	f.changed.Notify()
}

func (f *Fetcher) update(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
}

// placeHold holds the backup of a restore that has no hold. subject is what is restored, such as "VM db".
func (f *Fetcher) placeHold(ctx context.Context, r *liveRestore, subject string) error {
	term, purpose := liveTerm, "the live restore of "+subject
	if r.origin.OnDemand { // a test does not continue after a restart
		term, purpose = catalog.ReaderTerm, "a test"
	}
	hold, err := f.Targets.HoldAs(ctx, r.origin.Target, r.origin.Backup, r.origin.Restore, purpose, term)
	if err == nil {
		r.source.setBackup(hold.Backup)
	}
	f.update(func() { r.hold, r.holdErr, r.holdTried = hold, err, time.Now() })
	return err
}

// end forgets a restore. Its backup stays held unless done is set.
func (f *Fetcher) end(r *liveRestore, done bool) {
	f.update(func() { delete(f.restores, r.origin.Restore) })
	r.source.close()
	f.dropHold(r, done)
}

// dropHold ends the renewals of a restore's hold, and the hold itself if done is set.
func (f *Fetcher) dropHold(r *liveRestore, done bool) {
	var hold *catalog.Hold
	f.update(func() { hold, r.hold = r.hold, nil })
	switch {
	case hold != nil && done:
		hold.Release()
	case hold != nil:
		hold.Abandon()
	case done: // the hold from before the node's restart may still be there
		f.Targets.ReleaseAs(r.origin.Target, r.origin.Backup, r.origin.Restore)
	}
}

// isDone reports whether nothing needs the backup of a restore with these volumes any more. The restore may have further
// ones, whose pools or maps cannot be read. So the other disks of their VM count too.
func (f *Fetcher) isDone(volumes []string) bool {
	pools := f.Node.Pools
	if v := f.userOf(volumes...); v != nil {
		volumes = slices.Concat(volumes, v.Latest().Volumes())
	}
	mayLackData := func(volume string) bool {
		_, _, unusable := pools.Listing(volume)
		return unusable != nil || pools.IsHalfFilled(volume)
	}
	return !pools.AnyUnreadable() && !slices.ContainsFunc(volumes, mayLackData)
}

// restoreView is a copy of a restore's fields, which is read without the lock.
type restoreView struct {
	liveRestore
	of *liveRestore
}

// settled returns the restores that are past their preparation, in a fixed order.
func (f *Fetcher) settled() (all []restoreView) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(f.restores)) {
		if r := f.restores[id]; !r.preparing {
			all = append(all, restoreView{*r, r})
		}
	}
	return all
}

// Run keeps the restores going until ctx ends.
func (f *Fetcher) Run(ctx context.Context) {
	changed := f.changed.Watch()
	defer changed.Close()
	defer f.stop()
	s := &scanner{Fetcher: f}
	for {
		s.scan(ctx)
		select {
		case <-changed.C:
		case <-time.After(scanInterval):
		case <-ctx.Done():
			return
		}
	}
}

// stop ends the tasks and the renewals. The guests keep their sources.
func (f *Fetcher) stop() {
	for _, was := range f.settled() {
		if was.task != nil {
			was.task.Cancel()
		}
		f.dropHold(was.of, false)
	}
}

// userOf returns the VM without HA on this node that has one of some volumes, or nil.
func (f *Fetcher) userOf(volumes ...string) *vm.VM {
	for _, v := range f.Node.VMs.Local() {
		if slices.ContainsFunc(v.Latest().Volumes(), func(volume string) bool { return slices.Contains(volumes, volume) }) {
			return v
		}
	}
	return nil
}

// subjectOf names some volumes for people: by their VM if they have one, whose name it also returns.
func (f *Fetcher) subjectOf(volumes []string) (vmName, subject string) {
	if v := f.userOf(volumes...); v != nil {
		return v.Name(), "VM " + v.Name()
	}
	return "", strings.Join(volumes, ", ")
}
