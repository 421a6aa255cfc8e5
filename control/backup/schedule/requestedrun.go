package schedule

import (
	"cmp"
	"encoding/json"
	"strings"
	"time"

	"ringo/control/replicated"
)

// runLinger is how long a requestedRun outlasts its last request. It covers the wait for the summary, even if the node
// that writes that changes meanwhile.
const runLinger = 30 * time.Minute

// requestedRun is what the requests of one call of Request have in common. It is stored once, under the job and the
// requests' tag, and only if it has notes or gets a summary.
type requestedRun struct {
	At    int64  `json:"a"` // Unix seconds
	Notes string `json:"n,omitempty"`
}

// tagOf returns the tag of a request, or "" for nil.
func tagOf(request []byte) string {
	tag, _, _ := strings.Cut(string(request), " ")
	return tag
}

func runName(job, tag string) string { return job + "/" + tag }

func (s *Scheduler) storeRun(job, tag, notes string) error {
	text, _ := json.Marshal(requestedRun{At: time.Now().Unix(), Notes: notes}) // it cannot fail
	return s.requestedRuns.SetLater(runName(job, tag), text)
}

// notesOf returns the notes that a user has given with a request.
func (s *Scheduler) notesOf(job string, request []byte) string {
	run, _ := replicated.Decode[requestedRun](s.requestedRuns, runName(job, tagOf(request)))
	return run.Notes
}

// dropServedRuns deletes the runs that have had no request for runLinger. It is called with mu.
func (s *Scheduler) dropServedRuns() {
	runs, before := s.requestedRuns.All(), s.servedSince
	s.servedSince = map[string]time.Time{}
	if len(runs) == 0 {
		return
	}
	for name, request := range s.requests.All() {
		delete(runs, runName(subjectOf(name).job, tagOf(request)))
	}
	for name := range runs {
		s.servedSince[name] = cmp.Or(before[name], time.Now())
		if time.Since(s.servedSince[name]) >= runLinger {
			s.requestedRuns.DeleteLater(name)
		}
	}
}
