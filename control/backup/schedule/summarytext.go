package schedule

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/control/alert"
	"ringo/control/alert/notify"
	"ringo/internal/limits"
	"ringo/internal/plural"
	"ringo/node/health"
)

const (
	// maxSummaryRows is how many VMs a summary lists. The counts cover all.
	maxSummaryRows = 40
	// maxNamed is how many VMs of each bad state the summary's one line names.
	maxNamed = 3
	// maxRowProblem is how many bytes of a VM's problem a summary has.
	maxRowProblem = 160
)

// vmState is how far a run has come with a VM. The worst state is the first.
type vmState int

const (
	failed vmState = iota
	unfinished
	defective // the backup was made, but the VM's backups have a problem
	succeeded
)

var vmStates = [...]struct{ api, words string }{
	failed:     {v1.BackupFailed, "failed"},
	unfinished: {v1.BackupUnfinished, "not finished"},
	defective:  {v1.BackupWarning, "with a warning"},
	succeeded:  {v1.BackupOK, "made"},
}

type vmResult struct {
	v1.BackupResult
	state vmState
}

// runResult is the outcome of a run.
type runResult struct {
	openRun
	job    *bundle.BackupJob
	vms    []vmResult
	counts [len(vmStates)]int
	stored uint64
	ended  int64 // when the last attempt has, in Unix seconds
}

func (x *runResult) add(of subject, r record, state vmState) {
	row := v1.BackupResult{VM: r.ref(of).Name, Node: r.Node, Problem: r.Error}
	switch state {
	case succeeded:
		row.Backup, row.Stored, row.Problem = r.Last, r.Stored, ""
		row.Seconds = int(r.Took)
		if defects := r.defects(r.mention(of), x.job); len(defects) > 0 {
			state, row.Problem = defective, defects[0].Text
		}
	case unfinished:
		if r.Running {
			row.Problem = "it is still running"
		}
		row.Problem = cmp.Or(row.Problem, "its node has not begun it")
	}
	row.State = vmStates[state].api
	row.Problem = limits.Cut(row.Problem, maxRowProblem)
	x.vms = append(x.vms, vmResult{row, state})
	x.counts[state]++
	x.stored += row.Stored
	if state != unfinished {
		x.ended = max(x.ended, r.Tried)
	}
}

// isGood reports whether there were backups, and nothing is wrong with any.
func (x *runResult) isGood() bool { return len(x.vms) > 0 && x.counts[succeeded] == len(x.vms) }

func (x *runResult) isWanted() bool {
	if x.tag != "" && len(x.vms) == 0 { // a later request has taken over all its VMs
		return false
	}
	return x.job.Summary == bundle.SummaryAlways || !x.isGood()
}

// notice words the result. The VMs that need attention come first, so that they are among the listed ones.
func (x *runResult) notice() alert.Notice {
	slices.SortFunc(x.vms, func(a, b vmResult) int {
		return cmp.Or(cmp.Compare(a.state, b.state), cmp.Compare(a.VM, b.VM), cmp.Compare(a.Node, b.Node))
	})
	n := alert.Notice{
		Alert: v1.Alert{Kind: alert.SummaryKind, Object: "job " + x.job.Name, Severity: v1.SeverityInfo, Since: timeOf(x.began), Text: x.text()},
		To:    x.job.SummaryTo,
		Run: &v1.BackupSummary{
			Job: x.job.Name, Target: x.job.Target, Requested: x.tag != "", Stored: x.stored,
			Succeeded: x.counts[succeeded] + x.counts[defective], Failed: x.counts[failed], Unfinished: x.counts[unfinished],
		},
	}
	if !x.isGood() {
		n.Severity = string(health.Warning)
	}
	for _, vm := range x.vms[:min(len(x.vms), maxSummaryRows)] {
		n.Run.VMs = append(n.Run.VMs, vm.BackupResult)
	}
	return n
}

// text returns the summary as one line, which is all that a chat shows. The VMs must be sorted.
func (x *runResult) text() string {
	if len(x.vms) == 0 {
		return "the job has no VM to back up"
	}
	var text strings.Builder
	fmt.Fprintf(&text, "%d of %s made on %s", x.counts[succeeded]+x.counts[defective], plural.Of(len(x.vms), "backup"), x.job.Target)
	if x.ended >= x.began {
		fmt.Fprintf(&text, " in %v", time.Duration(x.ended-x.began)*time.Second)
	}
	fmt.Fprintf(&text, ", %s added", notify.Size(x.stored))
	rest := x.vms
	for state := failed; state < succeeded; state++ {
		count := x.counts[state]
		if count == 0 {
			continue
		}
		var names []string
		for _, vm := range rest[:min(count, maxNamed)] {
			names = append(names, vm.VM)
		}
		if count > maxNamed {
			names = append(names, fmt.Sprintf("and %d more", count-maxNamed))
		}
		fmt.Fprintf(&text, "; %d %s: %s", count, vmStates[state].words, strings.Join(names, ", "))
		rest = rest[count:]
	}
	if first := x.vms[0]; first.Problem != "" {
		fmt.Fprintf(&text, ". %s: %s", first.VM, first.Problem)
	}
	return text.String()
}
