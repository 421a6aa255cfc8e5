package selftest

import (
	"fmt"
	"slices"
	"sync"
)

// Status is the outcome of a finding. A later one is worse.
type Status int

// The outcomes.
const (
	Passed  Status = iota
	Warning        // the node works, with a limit
	Skipped        // something that the verdict needs could not be tested
	Failed
)

func (s Status) String() string { return [...]string{"ok", "warn", "skip", "FAIL"}[s] }

// Finding is one line of the summary.
type Finding struct {
	Check  string
	Status Status
	Text   string
	Detail string // lines for developers
}

// Findings collects the findings of one check. Any goroutine may use it.
type Findings struct {
	check string
	mu    sync.Mutex
	all   []Finding
}

// Addf adds a finding.
func (f *Findings) Addf(s Status, format string, args ...any) {
	f.add(s, fmt.Sprintf(format, args...), "")
}

func (f *Findings) add(s Status, text, detail string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.all = append(f.all, Finding{f.check, s, text, detail})
}

// OtherwisePassf adds a finding that has passed, unless the check has one already.
func (f *Findings) OtherwisePassf(format string, args ...any) {
	if len(f.list()) == 0 {
		f.Addf(Passed, format, args...)
	}
}

func (f *Findings) list() []Finding {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.all)
}

func worst(all []Finding) (s Status) {
	for _, f := range all {
		s = max(s, f.Status)
	}
	return s
}
