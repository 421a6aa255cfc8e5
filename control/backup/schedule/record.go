package schedule

import (
	"encoding/json"
	"maps"
	"strings"
	"sync"
	"time"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/control/replicated"
	"ringo/internal/vmid"
)

// clockSlack is how far a record's time may lie ahead. Beyond it some clock was wrong, and the VM is due.
const clockSlack = time.Hour

// subject is a VM in a job. vm is its ID, or its name while it has none.
type subject struct{ job, vm string }

func (s subject) String() string { return s.job + "/" + s.vm }

func subjectOf(name string) (s subject) {
	s.job, s.vm, _ = strings.Cut(name, "/")
	return s
}

// record is what all nodes know of a subject. The node that has the VM writes it. Its keys are short,
// since the tables have little room. Times are Unix seconds.
type record struct {
	Node   string `json:"n"`
	Target string `json:"t"`
	Since  int64  `json:"s"`            // when the job first selected the VM for that target
	Name   string `json:"vm,omitempty"` // the VM's present name, if the record is filed under its ID
	// Series is the backup.Series.Tag. It is empty if the VM had its ID when the record began.
	Series string `json:"i"`

	Last  string `json:"l,omitempty"` // the ID of the last good backup
	Made  int64  `json:"m,omitempty"` // when it began
	Owner string `json:"o,omitempty"` // of the VM's base snapshot

	Running  bool   `json:"r,omitempty"`
	Canceled int64  `json:"c,omitempty"` // when a user canceled the job's task
	Error    string `json:"e,omitempty"` // of the last attempt
	Failures int    `json:"f,omitempty"` // attempts in a row that have reached the target and failed

	PruneError string `json:"p,omitempty"` // of the last prune

	Skipped   string `json:"k,omitempty"`  // which disk each number in skip-disks means; see resolveSkipped
	SkipError string `json:"ke,omitempty"` // set if the job should skip a disk that the VM does not have

	// A verification pass reads back all data, one share per run of the job.
	PassBegan   int64   `json:"vb,omitempty"`
	PassOffset  uint64  `json:"vo,omitempty"` // where the next share begins
	PassDone    float32 `json:"vd,omitempty"` // the fraction done so far; 0 once the pass has ended
	Verified    int64   `json:"v,omitempty"`  // when the last share ended
	AllVerified int64   `json:"va,omitempty"` // when the last complete pass ended
	VerifyError string  `json:"ve,omitempty"`

	Damaged     int    `json:"d,omitempty"`  // the number of damaged backups
	Damage      string `json:"de,omitempty"` // what is wrong with the newest of them
	LastDamaged bool   `json:"dl,omitempty"`

	TestTried int64  `json:"xt,omitempty"` // when the last test began
	Tested    int64  `json:"x,omitempty"`  // when a test last passed
	TestError string `json:"xe,omitempty"`
}

// ref returns the VM of a record.
func (r record) ref(x subject) vmid.Ref {
	if r.Name == "" {
		return vmid.Ref{Name: x.vm}
	}
	return vmid.Ref{ID: vmid.ID(x.vm), Name: r.Name}
}

// mention returns the job of a record and the present name of its VM, for messages.
func (r record) mention(x subject) mention { return mention{x.job, r.ref(x).Name} }

// timeOf converts a record's Unix seconds to a time. 0 becomes the zero time.
func timeOf(seconds int64) time.Time {
	if seconds == 0 {
		return time.Time{}
	}
	return time.Unix(seconds, 0).UTC()
}

// verifiedPercent returns how much of the current verification pass is done, or 100 if the last share completed a
// pass.
func (r record) verifiedPercent() int {
	if r.Verified != 0 && r.PassDone == 0 {
		return 100
	}
	return int(100 * r.PassDone)
}

// next returns when a backup is or was due. It treats also, in Unix seconds, as the time of another backup.
func (r record) next(j *bundle.BackupJob, also int64) time.Time {
	last := time.Unix(max(r.Since, r.Made, also), 0)
	if time.Until(last) > clockSlack {
		return time.Now()
	}
	return Next(j, last)
}

func (r record) due(j *bundle.BackupJob) bool { return !r.next(j, r.Canceled).After(time.Now()) }

func (r record) overdue(j *bundle.BackupJob) bool { return time.Since(r.next(j, 0)) > j.WarnAfter }

func (r record) describe(j *bundle.BackupJob, of subject, requested bool) v1.BackupStatus {
	vm := r.ref(of)
	x := v1.BackupStatus{
		Job: j.Name, Target: j.Target, VM: vm.Name, VMID: string(vm.ID), Node: r.Node, Requested: requested, Last: r.Last, Next: r.next(j, r.Canceled).UTC(), Error: r.Error,
		Damaged: r.Damaged, LastDamaged: r.LastDamaged, Tested: timeOf(r.Tested),
		Verified: timeOf(r.Verified), VerifiedPercent: r.verifiedPercent(), AllVerified: timeOf(r.AllVerified),
	}
	var problems []string
	for _, p := range r.defects(r.mention(of), j) {
		problems = append(problems, p.Text)
	}
	x.Problem = strings.Join(problems, "; ")
	if r.Last != "" {
		x.Made = time.Unix(r.Made, 0).UTC()
	}
	switch {
	case r.Running:
		x.State = v1.BackupRunning
	case r.overdue(j):
		x.State = v1.BackupOverdue
	case r.Error != "":
		x.State = v1.BackupFailed
	case requested || r.due(j):
		x.State = v1.BackupDue
	case r.Damaged > 0:
		x.State = v1.BackupDamaged
	case x.Problem != "":
		x.State = v1.BackupWarning
	case r.Last == "":
		x.State = v1.BackupNone
	default:
		x.State = v1.BackupOK
	}
	return x
}

// records is the table of records. Those that it has no room for are kept in memory, so that the jobs
// still run when they are due and not more often.
type records struct {
	table replicated.Table

	mu       sync.Mutex
	overflow map[subject]record
}

func (t *records) get(s subject) (record, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.read(s)
}

func (t *records) read(s subject) (record, bool) {
	if r, ok := t.overflow[s]; ok {
		return r, true
	}
	return replicated.Decode[record](t.table, s.String())
}

func (t *records) all() map[subject]record {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := map[subject]record{}
	for name, text := range t.table.All() {
		if r := (record{}); json.Unmarshal(text, &r) == nil {
			all[subjectOf(name)] = r
		}
	}
	maps.Copy(all, t.overflow)
	return all
}

// update changes or adds a record.
func (t *records) update(s subject, change func(*record)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	before, _ := t.read(s)
	r := before
	change(&r)
	if r == before {
		return
	}
	text, _ := json.Marshal(r) // it cannot fail
	delete(t.overflow, s)
	if t.table.SetLater(s.String(), text) != nil {
		t.overflow[s] = r
	}
}

func (t *records) delete(s subject) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.overflow, s)
	t.table.DeleteLater(s.String())
}

// unstored counts the records that are only in memory.
func (t *records) unstored() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.overflow)
}
