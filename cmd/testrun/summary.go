package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// verdict is the state of a part.
type verdict string

const (
	passed     verdict = "passed"
	failed     verdict = "FAILED"
	unfinished verdict = "unfinished"
	notRun     verdict = "not run"
)

// state returns the part's verdict, and what is behind it.
func (j *job) state() (verdict, string) {
	p := j.progress()
	details := []string{j.work.describe(p)}
	if j.failure != nil {
		details = append(details, strings.TrimPrefix(j.failure.Error(), errNotRun.Error()+": "))
	}
	for _, target := range j.missing {
		details = append(details, "make "+target+" failed")
	}
	v := unfinished
	switch {
	case errors.Is(j.failure, errNotRun):
		v = notRun
	case j.failure != nil || len(j.missing) > 0:
		v = failed
	case j.complete():
		v = passed
	case p.amount == 0 && len(p.passed) == 0:
		v = notRun
	}
	if p.starved > 0 && v != passed {
		details = append(details, fmt.Sprint("a turn of ", p.starved.Round(time.Second), " was too short"))
	}
	return v, strings.Join(slices.DeleteFunc(details, func(s string) bool { return s == "" }), "; ")
}

// list prints the parts, and how far each has come with this source.
func (r *runner) list() {
	table := tabwriter.NewWriter(r.out, 0, 0, 2, ' ', 0)
	for _, j := range r.jobs {
		v, details := j.state()
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", j.name, j.about, v, details)
	}
	_ = table.Flush()
}

// summarize prints the end of the run, and reports whether it passed.
func (r *runner) summarize(interrupted bool) bool {
	if slices.ContainsFunc(r.jobs, func(j *job) bool { return j.took > 0 }) {
		r.report.Finish()
	}
	fmt.Fprintln(r.out)
	for _, j := range r.jobs {
		for _, line := range j.progress().skipped {
			fmt.Fprintln(r.out, "skipped", line)
		}
	}
	seen := map[verdict]bool{}
	table := tabwriter.NewWriter(r.out, 0, 0, 2, ' ', 0)
	for _, j := range r.jobs {
		v, details := j.state()
		seen[v] = true
		took := "-"
		if j.took > 0 {
			took = j.took.Round(time.Second).String()
		} else if v == passed {
			took = "earlier"
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", j.name, v, took, details)
	}
	_ = table.Flush()
	if r.unrecorded != nil {
		fmt.Fprintln(r.out, "Not all passes are recorded:", r.unrecorded)
	}
	result, ok := "passed; FRESH=1 runs it again", true
	switch {
	case seen[failed]:
		result, ok = "FAILED; the next run repeats what has not passed", false
	case seen[notRun] || seen[unfinished] && (interrupted || !r.suite.openEnded):
		result, ok = "INCOMPLETE; the next run continues", false
	case seen[unfinished]:
		result = "no failure within the budget; the next run continues"
	}
	fmt.Fprintf(r.out, "make %s: %s\n", r.suite.name, result)
	return ok
}
