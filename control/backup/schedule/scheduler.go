package schedule

import (
	"context"
	"slices"
	"sync"
	"time"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/control/backup"
	"ringo/control/backup/repository"
	"ringo/control/replicated"
	"ringo/control/task"
	"ringo/internal/panics"
	"ringo/internal/vmid"
	"ringo/node/log"
)

const (
	// tick is the interval at which the scheduler reconciles its records with the jobs.
	tick = 10 * time.Second
	// startPatience is how long a member waits after its start for the records of the others.
	startPatience = 2 * time.Minute
	// departureTime is how long the record of a VM that has left waits for its new node.
	departureTime = 10 * time.Minute
	// adoptionTime is how long it may take until all nodes have the record of a VM that is new in a job.
	adoptionTime = 3 * tick
)

// VM is what a job selects by.
type VM struct {
	Name     string
	Identity v1.VMIdentity
	Tags     []string
}

// Subject returns the VM without its tags.
func (v VM) Subject() backup.Subject { return backup.Subject{Name: v.Name, VMIdentity: v.Identity} }

// key returns the VM's ID, or its name while it has none.
func (v VM) key() string { return v.Subject().Ref().Key() }

// Share is the work of this node.
type Share struct {
	// VMs are the VMs that this node backs up. On one node of a cluster they include backup.SettingsName.
	VMs []VM
	// Unsure says that the node has no lease, and does not know which HA VMs are its own.
	Unsure bool
	// Departed reports whether this node answers for the records of another that is no member any more.
	Departed func(node string) bool
	// Elsewhere reports whether the cluster has an HA VM with this vmid.Ref.Key.
	Elsewhere func(key string) bool
	// Disks returns the bundle.Disk.Name of each disk of a VM in VMs. known is false if its definition is not
	// available.
	Disks func(vm vmid.Ref) (names []string, known bool)
}

// Host is the node that a Scheduler works for.
type Host interface {
	Share() Share
	// Connect opens a target. hasBackups says that it must not be empty.
	Connect(ctx context.Context, target string, hasBackups bool) (Session, error)
	// DropBase deletes the snapshots that a VM has for an owner's incremental backups.
	DropBase(vm vmid.Ref, owner string)
	// Test restores a backup, boots the copy, and deletes it.
	Test(ctx context.Context, j *bundle.BackupJob, id string) error
}

// Order describes one backup.
type Order struct {
	Job    *bundle.BackupJob
	Series backup.Series
	Skip   []string // the names of the disks to leave out
	Tags   []string // of the VM
	// Notes are a user's, and replace the job's.
	Notes    string
	Progress func(done, total uint64)
}

// Made is a new backup.
type Made struct {
	ID     string
	Line   string // for the task's result
	Stored uint64 // the bytes that it has added to the target
}

// Session is an open target.
type Session interface {
	// Owner is the target's ID in the names of snapshots.
	Owner() string
	// Backup adds a backup to a series.
	Backup(ctx context.Context, o Order) (Made, error)
	// Verify reads back one share of the backups of a series. The next Prune reports any damage.
	Verify(ctx context.Context, series backup.Series, s repository.Share) (repository.Verified, error)
	// Prune deletes the backups of a series that the job does not keep, and what interrupted backups have left.
	Prune(ctx context.Context, j *bundle.BackupJob, series backup.Series) (repository.Pruned, error)
	Close()
}

// Config has the dependencies of a Scheduler.
type Config struct {
	Node   string
	Jobs   func() []bundle.BackupJob // the present ones, which are not changed in place
	Tables *replicated.Tables
	Tasks  *task.Manager
	Log    *log.Source
}

// Scheduler runs the jobs of one node. Any goroutine may use it.
type Scheduler struct {
	cfg           Config
	host          Host // set by Run
	records       *records
	requests      replicated.Table // users' requests for a backup, by subject; each request has a distinct value
	bindings      replicated.Table
	requestedRuns replicated.Table // by runName
	wake          chan struct{}
	interval      time.Duration // tick, except in tests that simulate months

	mu          sync.Mutex
	selected    map[subject]*bundle.BackupJob // what this node backs up, as of the last reconcile
	vms         map[string]VM                 // this node's VMs by their keys, as of the last reconcile
	bound       Bindings                      // as of the last reconcile
	stranded    map[subject]*bundle.BackupJob // HA VMs whose new node has not yet taken over their records
	runs        map[string]*run               // by job
	targets     map[string]*targetState       // by name
	retries     map[subject]*backoff
	unserved    map[mention]time.Time // since when a VM that a job names has had no record
	unmentioned map[mention]time.Time // since when a name with a binding has been in no job
	missing     map[subject]time.Time // since when a record of this node has had no VM
	servedSince map[string]time.Time  // since when a requested run has had no request
	disks       map[string][]string   // the disks of the VMs with skipped disks, as of the last reconcile
	testing     subject               // the subject whose backup is being tested; zero if none
}

// New makes a scheduler. It starts no goroutine.
func New(c Config) *Scheduler {
	return &Scheduler{
		cfg: c, records: newRecords(c.Tables.Table("backup")), requests: c.Tables.Table("backup-request").Fleeting(),
		bindings: c.Tables.Table("backup-binding"), requestedRuns: c.Tables.Table("backup-run").Fleeting(),
		wake: make(chan struct{}, 1), interval: tick, runs: map[string]*run{}, targets: map[string]*targetState{}, retries: map[subject]*backoff{},
		selected: map[subject]*bundle.BackupJob{}, missing: map[subject]time.Time{},
	}
}

// Run runs the jobs on a host until ctx ends.
func (s *Scheduler) Run(ctx context.Context, h Host) {
	s.host = h
	panics.WithGroup(ctx, s.schedule)
}

func (s *Scheduler) schedule(ctx context.Context, running *panics.Group) {
	ticker, began := time.NewTicker(s.interval), time.Now()
	defer ticker.Stop()
	for ready := false; ctx.Err() == nil; {
		if ready = ready || s.cfg.Tables.Complete() || time.Since(began) >= startPatience; ready {
			s.reconcile(ctx, running)
		}
		select {
		case <-ctx.Done():
		case <-ticker.C:
		case <-s.wake:
		}
	}
}

// Wake has the scheduler look at the jobs now.
func (s *Scheduler) Wake() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// reconcile brings the records in line with the jobs and this node's VMs, and starts the jobs that have work.
func (s *Scheduler) reconcile(ctx context.Context, running *panics.Group) {
	jobs, nodes := s.cfg.Jobs(), s.records.nodes()
	var share Share
	if len(jobs)+len(nodes)+len(s.bindings.All()) > 0 {
		share = s.host.Share()
	}
	known := s.recordsFor(jobs, share, nodes)
	vms := map[string]VM{}
	for _, v := range share.VMs {
		vms[v.key()] = v
	}
	var bound Bindings
	s.locked(func() { bound = s.bind(jobs, known, share) })
	selected := selection(jobs, bound, share.VMs)
	disks := disksToSkip(selected, bound, vms, share)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.selected, s.disks = selected, disks
	s.vms, s.bound = vms, bound
	s.records.retry(func(x subject) bool { return selected[x] != nil })
	s.convert(known)
	s.forget(jobs)
	s.dropServedRuns()
	s.noteUnserved(jobs, share)
	unused := s.adopt(known)
	unused = append(unused, s.retire(known, jobs, share)...)
	s.bindSkipped(known)
	for i := range jobs {
		if r := s.runs[jobs[i].Name]; r == nil && s.targetOf(&jobs[i]).retry.over(s.anyRequested(&jobs[i])) && len(s.dueIn(&jobs[i])) > 0 {
			r = &run{Scheduler: s, job: &jobs[i], target: s.targetOf(&jobs[i])}
			s.runs[r.job.Name] = r
			running.Go(func() { r.do(ctx) })
		}
	}
	for _, r := range s.runs {
		r.abandonIfDeselected()
	}
	s.startTest(ctx, running)
	for _, b := range unused {
		running.Go(func() { s.host.DropBase(b.vm, b.owner) }) // its pool may hang
	}
}

// recordsFor returns the records that concern this node: its own, the ones of its VMs, and the ones of departed nodes.
// nodes are all nodes that have records.
func (s *Scheduler) recordsFor(jobs []bundle.BackupJob, share Share, nodes []string) map[subject]record {
	known := s.records.of(slices.DeleteFunc(nodes, func(node string) bool { return node != s.cfg.Node && !share.Departed(node) })...)
	for _, v := range share.VMs {
		s.addRecords(known, subjectsOf(jobs, v.key(), v.Identity.Claim.Name))
	}
	return known
}

// subjectsOf returns the subjects under which the jobs may have filed a VM. claimed is the name that the VM had before
// it got its ID, or "".
func subjectsOf(jobs []bundle.BackupJob, key, claimed string) (all []subject) {
	for i := range jobs {
		all = append(all, subject{jobs[i].Name, key})
		if claimed != "" {
			all = append(all, subject{jobs[i].Name, claimed})
		}
	}
	return all
}

// addRecords adds the records of some subjects to known.
func (s *Scheduler) addRecords(known map[subject]record, subjects []subject) {
	for _, x := range subjects {
		if _, ok := known[x]; ok {
			continue
		}
		if r, ok := s.records.get(x); ok {
			known[x] = r
		}
	}
}
