package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// traceLimit is how long a test may take without a mutant.
	traceLimit = 5 * time.Minute
	// slowTest is the duration from which a test's subtests are run singly.
	slowTest = 500 * time.Millisecond
)

// limit is the time after which a test that has been traced counts as hung.
func (t *test) limit() time.Duration { return 5*t.trace.Took + 5*time.Second }

// judge runs the tests of a suite against its mutants.
type judge struct {
	*suite
	results *results
	log     io.Writer
	effort  time.Duration // for one mutant; 0 is unlimited

	killers map[[2]string]bool // by scope and test: it has killed a mutant of that function
}

// traceTests finds the mutants that each test reaches. A test that fails without a mutant can kill none.
func (j *judge) traceTests(ctx context.Context) error {
	var traced []*test
	for _, t := range j.tests {
		if err := j.trace(ctx, t, traceLimit); err != nil {
			return err
		}
		if !t.trace.Passed {
			fmt.Fprintf(j.log, "%s fails without a mutant, and is left out\n", t.name())
		}
		parts, err := j.split(ctx, t)
		if err != nil {
			return err
		}
		traced = append(traced, parts...)
	}
	j.tests = traced
	return nil
}

// split returns the subtests of a slow test, unless they need each other or repeat much of its work.
func (j *judge) split(ctx context.Context, t *test) (parts []*test, err error) {
	whole := []*test{t}
	if t.trace.Took < slowTest || len(t.trace.Reached) == 0 || len(t.trace.Subtests) < 2 {
		return whole, nil
	}
	var took time.Duration
	for _, name := range t.trace.Subtests {
		part := t.below(name)
		if err := j.trace(ctx, part, t.limit()); err != nil { // its parent may wait for the others without end
			return nil, err
		}
		took += part.trace.Took
		if !part.trace.Passed || took > 3*t.trace.Took {
			return whole, nil
		}
		parts = append(parts, part)
	}
	return parts, nil
}

// trace runs a test without a mutant, unless it has passed with the same code before.
func (j *judge) trace(ctx context.Context, t *test, limit time.Duration) error {
	key := hash(j.version, t.key)
	if t.trace = j.results.records[key].Trace; t.trace.Passed {
		return nil
	}
	file := filepath.Join(j.work, "trace")
	err := os.WriteFile(file, nil, 0o600)
	if err == nil {
		t.trace, err = j.run(ctx, t, limit, traceVariable+"="+file)
	}
	if err != nil || !t.trace.Passed {
		return err
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	for word := range strings.FieldsSeq(string(text)) {
		n, _ := strconv.Atoi(word)
		t.trace.Reached = append(t.trace.Reached, n)
	}
	return j.results.add(record{Key: key, Trace: t.trace})
}

// killed reports whether a test that still exists has failed with a mutant.
func (j *judge) killed(m mutant) bool {
	killer := j.results.records[m.key].Verdict.Killer
	if !slices.ContainsFunc(j.tests, func(t *test) bool { return t.name() == killer }) {
		return false
	}
	j.killers[[2]string{m.scope, killer}] = true
	return true
}

// candidates returns the tests that reach a mutant and have not run with it, and the number of all that reach
// it. The fastest come first, and one that has killed a mutant of the same function counts as faster.
func (j *judge) candidates(m mutant) (left []*test, reaching int) {
	passed := j.results.records[m.key].Verdict.Passed
	for _, t := range j.tests {
		if slices.Contains(t.trace.Reached, m.number) {
			reaching++
			if !slices.Contains(passed, t.key) {
				left = append(left, t)
			}
		}
	}
	cost := func(t *test) time.Duration {
		if j.killers[[2]string{m.scope, t.name()}] {
			return t.trace.Took / 20
		}
		return t.trace.Took
	}
	slices.SortStableFunc(left, func(a, b *test) int { return cmp.Compare(cost(a), cost(b)) })
	return left, reaching
}

// try runs candidates until one fails, or the effort is spent. The next run goes on from there.
func (j *judge) try(ctx context.Context, m mutant) (err error) {
	v := verdict{Passed: j.results.records[m.key].Verdict.Passed}
	var spent time.Duration
	left, _ := j.candidates(m)
	tried := false
	for _, t := range left {
		spent += t.trace.Took
		if j.effort > 0 && spent > j.effort && tried {
			break
		}
		var result trace
		if result, err = j.run(ctx, t, t.limit(), fmt.Sprint(mutantVariable, "=", m.number)); err != nil {
			break
		}
		tried = true
		if !result.Passed {
			v = verdict{Killer: t.name()}
			break
		}
		v.Passed = append(v.Passed, t.key)
	}
	if !tried {
		return err
	}
	return cmp.Or(j.results.add(record{Key: m.key, Verdict: v}), err)
}
