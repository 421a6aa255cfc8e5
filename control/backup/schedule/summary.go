package schedule

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"ringo/api/bundle"
	"ringo/control/alert"
	"ringo/control/replicated"
)

const (
	// summaryInterval is how often the runs are examined. That reads the records of the whole cluster, but only while a run
	// is open.
	summaryInterval = 30 * time.Second
	// stallTime is how long a summary waits for VMs while no node works on the job's target.
	stallTime = 15 * time.Minute
)

// Summaries tells when the runs of some jobs have ended, and sums them up. It is an alert.Reporter.
//
// The nodes back their VMs up independently, so no node sees a run end. Summaries infers that from the records:
//
//   - A scheduled run begins at one of the job's times, and has the VMs that the job had then.
//   - A requested run has the VMs of one request.
//   - A run ends when each of its VMs has had an attempt. A failed one is repeated, but the summary does not wait for that.
//   - A node that is lost must not withhold the summary. So a run also ends when it has stalled, when warn-after has passed,
//     and when the next scheduled one begins.
type Summaries struct {
	Scheduler *Scheduler
	// IsShared reports whether the cluster defines a job. The cluster's summary then covers all nodes. A job of a node's own
	// ringo.yaml is summed up by that node.
	IsShared func(job string) bool

	mu     sync.Mutex
	scopes map[bool]*scope // by whether they are the cluster's
}

// scope is what Summaries remembers between two looks at the cluster's jobs, or at the node's.
type scope struct {
	looked time.Time
	// noticed has the time at which each open run was first seen. A node that starts late gives a run its full patience.
	noticed map[openRun]time.Time
}

// openRun is a run that has begun, and has no summary yet.
type openRun struct {
	job   string
	tag   string // empty for a scheduled run
	began int64  // Unix seconds
}

// Report implements alert.Reporter. A job's mark is the time up to which its scheduled runs are reported. A requested run
// has a mark once it is reported.
func (s *Summaries) Report(ofCluster bool, marks map[string]int64) (reports []alert.Notice, next map[string]int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	last := cmp.Or(s.scopes[ofCluster], new(scope))
	if time.Since(last.looked) < summaryInterval {
		return nil, marks
	}
	if time.Since(last.looked) > stallTime { // another node has had the duty meanwhile
		last.noticed = nil
	}
	now := &scope{looked: time.Now(), noticed: map[openRun]time.Time{}}
	if s.scopes == nil {
		s.scopes = map[bool]*scope{}
	}
	s.scopes[ofCluster] = now
	records := sync.OnceValue(func() map[subject]record {
		if !ofCluster {
			return s.Scheduler.records.of(s.Scheduler.cfg.Node)
		}
		all := s.Scheduler.records.all()
		addRequested(all, s.Scheduler.requests.All())
		return all
	})
	next = map[string]int64{}
	for _, j := range s.Scheduler.cfg.Jobs() {
		if j.Summary == "" || s.IsShared(j.Name) != ofCluster {
			continue
		}
		for _, run := range s.openRuns(&j, marks, next) {
			now.noticed[run] = cmp.Or(last.noticed[run], time.Now())
			result, ended := s.examine(&j, run, records(), now.noticed[run])
			if !ended {
				continue
			}
			if run.tag == "" {
				next[j.Name] = run.began
			} else {
				next[runName(j.Name, run.tag)] = run.began
			}
			if result.isWanted() {
				reports = append(reports, result.notice())
			}
		}
	}
	return reports, next
}

// openRuns returns the open runs of a job. It copies the job's marks that still matter to next.
func (s *Summaries) openRuns(j *bundle.BackupJob, marks, next map[string]int64) (open []openRun) {
	mark, known := marks[j.Name]
	if !known || time.Until(time.Unix(mark, 0)) > clockSlack { // earlier runs have left no account of their attempts
		mark = time.Now().Unix()
	}
	next[j.Name] = mark
	// After an outage the nodes catch up with one backup, so only the last missed time is a run.
	began := Next(j, time.Unix(max(mark, time.Now().Add(-8*24*time.Hour).Unix()), 0))
	for time.Since(Next(j, began)) > bundle.MinBackupEvery/2 {
		began = Next(j, began)
	}
	if !began.After(time.Now()) {
		open = append(open, openRun{job: j.Name, began: began.Unix()})
	}
	for _, name := range slices.Sorted(maps.Keys(s.Scheduler.requestedRuns.All())) {
		tag, ofJob := strings.CutPrefix(name, j.Name+"/")
		run, valid := replicated.Decode[requestedRun](s.Scheduler.requestedRuns, name)
		switch _, reported := marks[name]; {
		case !ofJob || !valid:
		case reported:
			next[name] = marks[name]
		default:
			open = append(open, openRun{job: j.Name, tag: tag, began: run.At})
		}
	}
	return open
}

// examine returns what a run has achieved so far, and whether it has ended.
func (s *Summaries) examine(j *bundle.BackupJob, run openRun, records map[subject]record, noticed time.Time) (result runResult, ended bool) {
	result = runResult{job: j, openRun: run}
	waiting := map[string]bool{} // the nodes that have unfinished VMs
	busy := map[string]bool{}    // the nodes that work on the target, for any job
	active := noticed
	for x, r := range records {
		if r.Target != j.Target && x.job != j.Name {
			continue
		}
		if r.Target != j.Target { // its node has not seen the job as it is now, and may be lost
			r = record{Node: r.Node, Name: r.Name, Since: r.Since}
		}
		busy[r.Node] = busy[r.Node] || r.Running
		if tried := time.Unix(r.Tried, 0); tried.After(active) && r.Error == "" { // the retries of a failure are no progress
			active = tried
		}
		if x.job != j.Name {
			continue
		}
		state, takesPart := r.stateIn(run, tagOf(s.Scheduler.request(x)))
		if !takesPart {
			continue
		}
		result.add(x, r, state)
		if state == unfinished || r.Running && state == succeeded { // its verification may yet find damage
			waiting[r.Node] = true
		}
	}
	if run.tag != "" && len(result.vms) == 0 { // its requests may still be on their way
		return result, time.Since(noticed) >= stallTime
	}
	stalled := time.Since(active) >= stallTime
	for node := range waiting {
		stalled = stalled && !busy[node]
	}
	superseded := run.tag == "" && !Next(j, time.Unix(run.began, 0)).After(time.Now())
	return result, len(waiting) == 0 || stalled || superseded || time.Since(noticed) >= j.WarnAfter
}

// stateIn returns how far a run is with a record's VM. pending is the tag of the VM's request, or "".
func (r record) stateIn(run openRun, pending string) (state vmState, takesPart bool) {
	switch {
	case run.tag != "" && pending == run.tag:
		return unfinished, true
	case run.tag != "" && r.Error == "":
		return succeeded, r.Served == run.tag
	case run.tag != "":
		return failed, r.Served == run.tag
	case r.Since >= run.began:
		return unfinished, false
	case r.Made >= run.began:
		return succeeded, true
	case r.Tried >= run.began && r.Error != "":
		return failed, true
	}
	return unfinished, true
}

// noteAttempt records the end of an attempt for the summary. request is the one that it has served, or nil.
func (r *record) noteAttempt(j *bundle.BackupJob, request []byte) {
	if j.Summary == "" {
		return
	}
	r.Tried = time.Now().Unix()
	r.Served = cmp.Or(tagOf(request), r.Served)
}
