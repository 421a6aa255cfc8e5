package alert

import (
	"maps"
	"slices"
	"time"

	"ringo/api/v1"
	"ringo/control/alert/notify"
)

// SummaryKind is the kind of the event that sums up a run of a backup job.
const SummaryKind = "backup-summary"

// keptSuccesses is how many notices of severity info the history keeps for each object. A job that runs every five minutes
// would otherwise push all alerts out of it.
const keptSuccesses = 7

// Notice is something that has happened, and is no lasting problem.
type Notice struct {
	v1.Alert
	Run *v1.BackupSummary
	// To names the receivers that get it, whatever their severity. Without names, each gets what its severity allows.
	To []string
}

// Reporter is a source of notices.
type Reporter interface {
	// Report returns the new notices for the cluster's ledger, or for this node's. marks is the next of the previous call,
	// which may have been on another node. It is stored in one write with the notices, so none is lost or repeated when the
	// coordinator changes. Report must not change marks.
	Report(ofCluster bool, marks map[string]int64) (notices []Notice, next map[string]int64)
}

// recordNotices adds the reporter's notices to a ledger, and reports whether that has changed.
func (e *Engine) recordNotices(l *ledger, r round, ofCluster bool) bool {
	if e.cfg.Reporter == nil {
		return false
	}
	notices, marks := e.cfg.Reporter.Report(ofCluster, l.Marks)
	changed := len(notices) > 0 || !maps.Equal(marks, l.Marks)
	l.Marks = marks
	for _, n := range notices {
		n.Node = r.node
		n.Text = notify.Line(n.Text, maxText)
		n.Silenced = r.silenced(n.Alert)
		added := l.record(v1.AlertOccurred, n.Alert, r.now)
		added.Backups, added.To = n.Run, n.To
		l.thinOut(keyOf(n.Alert), r.now)
	}
	return changed
}

// thinOut removes an object's oldest events of severity info, once working receivers have them.
func (l *ledger) thinOut(k key, now time.Time) {
	seen := 0
	for i, e := range slices.Backward(l.Events) {
		if e.Severity != v1.SeverityInfo || keyOf(e.Alert) != k {
			continue
		}
		seen++
		if seen > keptSuccesses && now.Sub(e.Time) > deliveryTime {
			l.Events = slices.Delete(l.Events, i, i+1)
		}
	}
}
