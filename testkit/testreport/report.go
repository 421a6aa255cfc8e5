package testreport

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
)

const (
	// slowestCount is how many tests the report ends with.
	slowestCount = 10
	// progressTime is the time from which a test gets a line of its own when it ends.
	progressTime = 10 * time.Second
)

// Event is a line of "go test -json" (see "go doc test2json").
type Event struct {
	Action     string
	Package    string
	Test       string // empty for the package itself
	Elapsed    float64
	Output     string
	Key, Value string
}

// test is a test, or with an empty name the part of a package outside its tests.
type test struct {
	pkg, name string
	output    strings.Builder
	queued    time.Duration
	took      time.Duration
}

// Report collects the Events of one or more runs of "go test".
type Report struct {
	out       io.Writer
	running   []*test
	ended     []*test // tests that passed or failed
	failures  []string
	summaries []string

	passed, failed, skipped int
	cached                  int // packages whose results come from Go's test cache
}

// New returns a report that prints to out.
func New(out io.Writer) *Report { return &Report{out: out} }

// Read passes the events of in to add, and prints all other lines, until the end of the input.
func (r *Report) Read(in io.Reader, add func(Event)) {
	lines := bufio.NewReader(in)
	for {
		line, err := lines.ReadBytes('\n')
		var e Event
		if json.Unmarshal(line, &e) == nil {
			add(e)
		} else {
			fmt.Fprintf(r.out, "%s", line)
		}
		if err != nil {
			return
		}
	}
}

// Add takes the next event.
func (r *Report) Add(e Event) {
	switch e.Action {
	case "build-output":
		fmt.Fprint(r.out, e.Output)
	case "start", "run":
		r.find(e)
	case "output":
		r.find(e).output.WriteString(e.Output)
	case "attr":
		r.attribute(e)
	case "pass", "fail", "skip":
		t := r.find(e)
		r.running = slices.DeleteFunc(r.running, func(other *test) bool { return other == t })
		t.took = max(0, time.Duration(e.Elapsed*float64(time.Second))-t.queued)
		if t.name == "" {
			r.endPackage(t, e.Action)
		} else {
			r.endTest(t, e.Action)
		}
	}
}

// find returns the running test of an event, which it adds if it is new.
func (r *Report) find(e Event) *test {
	for _, t := range slices.Backward(r.running) {
		if t.pkg == e.Package && t.name == e.Test {
			return t
		}
	}
	t := &test{pkg: e.Package, name: e.Test}
	r.running = append(r.running, t)
	return t
}

func (r *Report) attribute(e Event) {
	switch e.Key {
	case "queued":
		if d, err := time.ParseDuration(e.Value); err == nil {
			r.find(e).queued += d
		}
	case "summary":
		r.summaries = append(r.summaries, e.Value)
	}
}

func (r *Report) endTest(t *test, action string) {
	switch action {
	case "skip":
		r.skipped++
		return
	case "fail":
		r.failed++
		r.fail(t)
	default:
		r.passed++
		if t.took >= progressTime {
			fmt.Fprintf(r.out, "     %s\n", t)
		}
	}
	t.output.Reset()
	r.ended = append(r.ended, t)
}

func (r *Report) endPackage(p *test, action string) {
	switch action {
	case "pass":
		if !strings.Contains(p.output.String(), "\t(cached)") {
			fmt.Fprintf(r.out, "ok   %s\n", p)
			return
		}
		// Its tests have come with the times of an earlier run, and have cost this one nothing.
		r.cached++
		r.ended = slices.DeleteFunc(r.ended, func(t *test) bool { return t.pkg == p.pkg })
		fmt.Fprintf(r.out, "ok     cached  %s\n", p.pkg)
	case "fail":
		// After a panic or a timeout, the tests that were running get no verdict.
		r.abandon(func(t *test) bool { return t.pkg == p.pkg })
		r.fail(p)
	}
}

// abandon fails the running tests that match.
func (r *Report) abandon(match func(*test) bool) {
	for _, t := range r.running {
		if match(t) {
			r.fail(t)
		}
	}
	r.running = slices.DeleteFunc(r.running, match)
}

func (r *Report) fail(t *test) {
	fmt.Fprint(r.out, t.output.String())
	r.failures = append(r.failures, strings.TrimSpace(t.pkg+" "+t.name))
}

// FailRunning fails the tests that have no verdict, after "go test" has ended.
func (r *Report) FailRunning() { r.abandon(func(*test) bool { return true }) }

// ForgetRunning drops the tests that have no verdict, after "go test" was interrupted.
func (r *Report) ForgetRunning() { r.running = nil }

// Finish prints the end of the report and reports whether the run passed.
func (r *Report) Finish() bool {
	r.FailRunning()
	fmt.Fprintln(r.out)
	for _, name := range r.failures {
		fmt.Fprintln(r.out, "FAIL", name)
	}
	for _, line := range r.summaries {
		fmt.Fprintln(r.out, line)
	}
	if r.cached > 0 {
		fmt.Fprintf(r.out, "packages with results from Go's test cache: %d\n", r.cached)
	}
	fmt.Fprintf(r.out, "tests: %d passed, %d failed, %d skipped\n\nthe slowest tests:\n", r.passed, r.failed, r.skipped)
	for _, t := range slowest(r.ended) {
		fmt.Fprintf(r.out, "     %s\n", t)
	}
	return len(r.failures) == 0 && r.passed > 0
}

// slowest picks the slowest tests. A test that spends most of its time in one
// subtest is represented by that subtest.
func slowest(tests []*test) []*test {
	tests = slices.SortedStableFunc(slices.Values(tests), func(a, b *test) int { return cmp.Compare(b.took, a.took) })
	var list []*test
	for _, t := range tests {
		if len(list) == slowestCount {
			break
		}
		dominates := func(sub *test) bool {
			return sub.pkg == t.pkg && strings.HasPrefix(sub.name, t.name+"/") && sub.took+sub.queued > t.took/2
		}
		if !slices.ContainsFunc(tests, dominates) {
			list = append(list, t)
		}
	}
	return list
}

// String returns time and name.
func (t *test) String() string {
	return strings.TrimRight(fmt.Sprintf("%6.1f s  %s %s", t.took.Seconds(), t.pkg, t.name), " ")
}
