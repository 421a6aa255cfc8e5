package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ringo/testkit/testreport"
)

// leastShare is the shortest turn that a budget is divided into. Much of a shorter one would go to compiling.
const leastShare = 2 * time.Minute

// runner runs the parts of a suite.
type runner struct {
	root   string
	suite  suite
	out    io.Writer
	report *testreport.Report
	jobs   []*job
	made   map[string]error // the prerequisites that were tried

	tree string
	// unrecorded says why passes are not recorded any more.
	unrecorded error
}

// job is a part in a run.
type job struct {
	part
	runner  *runner
	records []record
	missing []string // prerequisites that have failed
	failure error
	took    time.Duration // in this run
}

func newRunner(root string, s suite, out io.Writer) *runner {
	r := &runner{root: root, suite: s, out: out, report: testreport.New(out), made: map[string]error{}}
	for _, p := range s.parts {
		r.jobs = append(r.jobs, &job{part: p, runner: r})
	}
	return r
}

// load reads what has passed for this source, or with fresh deletes it.
func (r *runner) load(fresh bool) (err error) {
	if r.tree, r.unrecorded = hashTree(r.root); r.unrecorded != nil {
		return nil
	}
	for _, j := range r.jobs {
		if fresh {
			if err := os.Remove(j.journal()); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
		if j.records, err = readJournal(j.journal()); err != nil {
			return err
		}
	}
	return nil
}

// run gives the parts turns until each has passed or failed, or the budget is used up.
func (r *runner) run(ctx context.Context, budget time.Duration) {
	for end := time.Now().Add(budget); ctx.Err() == nil; {
		open := slices.DeleteFunc(slices.Clone(r.jobs), func(j *job) bool { return j.failure != nil || j.complete() })
		if len(open) == 0 || budget > 0 && time.Until(end) <= 0 {
			return
		}
		j := open[0]
		if budget > 0 { // so a short budget goes to other parts in each run
			j = slices.MinFunc(open, func(a, b *job) int { return cmp.Compare(a.progress().spent, b.progress().spent) })
		}
		fmt.Fprintf(r.out, "\n=== %s: %s\n", j.name, j.about)
		if !j.prepare(ctx) || j.complete() {
			continue
		}
		if budget == 0 {
			j.turn(ctx)
		} else if left := time.Until(end); left > 0 {
			limited, cancel := context.WithTimeout(ctx, share(left, len(open), j.progress().starved))
			j.turn(limited)
			cancel()
		}
	}
}

// share is the time for one of so many open parts. One whose last turn was too short for any progress gets
// twice that. No rest is left that is too short for another turn.
func share(left time.Duration, parts int, starved time.Duration) time.Duration {
	d := max(left/time.Duration(parts), leastShare, 2*starved)
	if left-d < leastShare/2 {
		return left
	}
	return d
}

// prepare makes the prerequisites, and reports whether the part can run. The budget does not interrupt
// that, since an installation must not be left half done.
func (j *job) prepare(ctx context.Context) bool {
	r := j.runner
	j.missing = nil
	for _, target := range slices.Concat(j.needs, j.wants) {
		if _, tried := r.made[target]; !tried {
			r.made[target] = runMake(ctx, r.root, target, r.out)
		}
		switch {
		case ctx.Err() != nil:
			return false
		case r.made[target] == nil:
		case slices.Contains(j.needs, target):
			j.failure = fmt.Errorf("%w: make %s failed", errNotRun, target)
			return false
		default:
			j.missing = append(j.missing, target)
		}
	}
	return true
}

var errNotRun = errors.New("not run")

// turn continues the part until it ends or ctx does.
func (j *job) turn(ctx context.Context) {
	began, before := time.Now(), j.progress()
	j.failure = j.work.run(ctx, j)
	spent, after := time.Since(began), j.progress()
	j.took += spent
	j.record(record{Spent: spent, Starved: errors.Is(ctx.Err(), context.DeadlineExceeded) && after.amount == before.amount && len(after.passed) == len(before.passed)})
}

func (j *job) journal() string {
	r := j.runner
	return filepath.Join(r.root, stateFolder, r.tree, r.suite.name, j.name)
}

func (j *job) progress() progress { return sumUp(j.records, strings.Join(j.missing, " ")) }

func (j *job) complete() bool { return j.work.complete(j.progress()) }

// record notes a result for this run, and for later ones unless the source has changed since the start.
func (j *job) record(x record) {
	x.Missing = strings.Join(j.missing, " ")
	j.records = append(j.records, x)
	r := j.runner
	if r.unrecorded != nil {
		return
	}
	if now, err := hashTree(r.root); err != nil || now != r.tree {
		r.unrecorded = cmp.Or(err, errors.New("the source has changed during the run"))
	} else {
		r.unrecorded = appendJournal(j.journal(), x)
	}
}
