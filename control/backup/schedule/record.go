package schedule

import (
	"strings"
	"time"

	"ringo/api/bundle"
	"ringo/api/v1"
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

	// Only a job with a summary has these. Took and Stored are of the last good backup.
	Tried  int64  `json:"ae,omitempty"` // when the last attempt ended
	Served string `json:"ar,omitempty"` // the tag of the last request that had an attempt
	Took   int64  `json:"at,omitempty"` // seconds
	Stored uint64 `json:"as,omitempty"` // bytes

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

// amends reports whether a record differs from an earlier one only in its progress. If such a change is lost, the
// next backup comes early. Losing any other would separate the VM from its earlier backups, or from its skipped disks.
func (r record) amends(before record) bool {
	return r.Node == before.Node && r.Target == before.Target && r.Name == before.Name && r.Series == before.Series && r.Skipped == before.Skipped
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
