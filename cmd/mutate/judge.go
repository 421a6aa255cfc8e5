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

// traceLimit is how long a test may take without a mutant.
const traceLimit = 5 * time.Minute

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
	for _, t := range j.tests {
		key := hash(j.version, t.key)
		if t.trace = j.results.records[key].Trace; t.trace.Passed {
			continue
		}
		file := filepath.Join(j.work, "trace")
		err := os.WriteFile(file, nil, 0o600)
		if err == nil {
			t.trace.Passed, t.trace.Took, err = j.run(ctx, t, traceLimit, traceVariable+"="+file)
		}
		if err != nil {
			return err
		}
		if !t.trace.Passed {
			fmt.Fprintf(j.log, "%s fails without a mutant, and is left out\n", t.name())
			continue
		}
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		for word := range strings.FieldsSeq(string(text)) {
			n, _ := strconv.Atoi(word)
			t.trace.Reached = append(t.trace.Reached, n)
		}
		if err := j.results.add(record{Key: key, Trace: t.trace}); err != nil {
			return err
		}
	}
	return nil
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
			if reaching++; !slices.Contains(passed, t.key) {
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

// try runs candidates until one fails, or the effort is spent.
func (j *judge) try(ctx context.Context, m mutant) (err error) {
	v := verdict{Passed: j.results.records[m.key].Verdict.Passed}
	var spent time.Duration
	for _, t := range j.tests {
		if slices.Contains(v.Passed, t.key) {
			spent += t.trace.Took
		}
	}
	left, _ := j.candidates(m)
	tried := false
	for _, t := range left {
		// A test that is new since the effort was spent gets its turn if it is fast.
		if spent += t.trace.Took; j.effort > 0 && spent > j.effort && t.trace.Took > j.effort/20 && len(v.Passed) > 0 {
			break
		}
		var passed bool
		if passed, _, err = j.run(ctx, t, 5*t.trace.Took+5*time.Second, fmt.Sprint(mutantVariable, "=", m.number)); err != nil {
			break
		}
		if tried = true; !passed {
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
