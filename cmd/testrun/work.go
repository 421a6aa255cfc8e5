package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"
)

// work is what a part does, in steps that are recorded as they pass.
type work interface {
	// run takes the steps that have not passed, until ctx ends, which is no error. It may return
	// before the deadline of ctx, if no step fits any more.
	run(ctx context.Context, j *job) error
	complete(p progress) bool
	describe(p progress) string
}

var errNoTest = errors.New("no test has passed")

// conclude records the end of the work, unless it has failed or was cut off.
func (j *job) conclude(ctx context.Context, err error) error {
	if err == nil && ctx.Err() == nil {
		j.record(record{Complete: true})
	}
	return err
}

// unlessEnded returns an error, unless the end of ctx explains it.
func unlessEnded(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// makeTarget is a target of the Makefile, in one step.
type makeTarget string

func (m makeTarget) run(ctx context.Context, j *job) error {
	r := j.runner
	err := runGroup(ctx, r.root, nil, []string{"make", "--no-print-directory", string(m)}, func(in io.Reader) { _, _ = io.Copy(r.out, in) })
	return j.conclude(ctx, unlessEnded(ctx, err))
}

func (makeTarget) complete(p progress) bool { return p.complete }
func (makeTarget) describe(progress) string { return "" }

// eachPackage has a step for each package.
type eachPackage struct {
	goTest
	except string // an import path
}

func (w eachPackage) run(ctx context.Context, j *job) error {
	all, err := w.list(ctx, j.runner.root)
	if err != nil {
		return unlessEnded(ctx, err)
	}
	done := j.progress().passed
	w.packages = slices.DeleteFunc(all, func(name string) bool { return name == w.except || slices.Contains(done, name) })
	if len(w.packages) > 0 {
		_, err = j.test(ctx, w.goTest, func(id testID, _ bool) {
			if id.test == "" {
				j.record(record{Passed: id.pkg})
			}
		})
	}
	return j.conclude(ctx, err)
}

func (eachPackage) complete(p progress) bool   { return p.complete }
func (eachPackage) describe(p progress) string { return fmt.Sprint("packages passed: ", len(p.passed)) }

// eachTest has a step for each test and each parallel subtest. A subtest that is not parallel may be
// something that its parent relies on, so it is a step only if independent is set.
type eachTest struct {
	goTest
	independent bool
}

func (w eachTest) run(ctx context.Context, j *job) error {
	all, err := w.list(ctx, j.runner.root)
	if err != nil {
		return unlessEnded(ctx, err)
	}
	for _, pkg := range all {
		if ctx.Err() != nil {
			break
		}
		g := w.goTest
		g.packages, g.skip = []string{pkg}, skipPattern(w.skip, pkg, j.progress().passed)
		_, failure := j.test(ctx, g, func(id testID, parallel bool) {
			if id.test != "" && (parallel || w.independent || !strings.Contains(id.test, "/")) {
				j.record(record{Passed: id.String()})
			}
		})
		err = cmp.Or(err, failure)
	}
	if err == nil && len(j.progress().passed) == 0 {
		err = unlessEnded(ctx, errNoTest)
	}
	return j.conclude(ctx, err)
}

// skipPattern adds the tests of a package that have passed to a pattern for -skip. There the first
// alternative that matches a test decides, and one for a subtest keeps its parent. So parents come first.
func skipPattern(pattern, pkg string, passed []string) string {
	var all []string
	for _, id := range passed {
		if test, ok := strings.CutPrefix(id, pkg+" "); ok {
			all = append(all, "^"+strings.ReplaceAll(regexp.QuoteMeta(test), "/", "$/^")+"$")
		}
	}
	slices.SortStableFunc(all, func(a, b string) int { return cmp.Compare(strings.Count(a, "/"), strings.Count(b, "/")) })
	if pattern != "" {
		all = append(all, pattern)
	}
	return strings.Join(all, "|")
}

func (eachTest) complete(p progress) bool   { return p.complete }
func (eachTest) describe(p progress) string { return fmt.Sprint("tests passed: ", len(p.passed)) }

const (
	// seconds is the unit of batches that take as long as they are told.
	seconds = "seconds"
	// batchTime is how long a batch of other units should take at most, and so what an interrupt can lose.
	batchTime = 5 * time.Minute
)

// batches is an amount of seeds, rounds or seconds, with a step for each call of "go test".
type batches struct {
	unit  string
	total uint64
	first uint64 // the size of the first batch, by which the speed is measured
	// test runs n more, after so many are done.
	test func(done, n uint64) goTest
}

func (w batches) run(ctx context.Context, j *job) error {
	var last uint64
	var took time.Duration
	for done := j.progress().amount; done < w.total; done += last {
		n := min(w.total-done, w.size(ctx, last, took))
		if n == 0 {
			return nil
		}
		began := time.Now()
		passes, err := j.test(ctx, w.test(done, n), func(testID, bool) {})
		if err == nil && passes == 0 {
			err = unlessEnded(ctx, errNoTest)
		}
		if err != nil || ctx.Err() != nil {
			return err
		}
		j.record(record{Amount: n})
		last, took = n, time.Since(began)
	}
	return nil
}

// size returns the size of the next batch, from the size and duration of the
// last batch in this turn. It returns 0 if no further batch fits.
func (w batches) size(ctx context.Context, last uint64, took time.Duration) uint64 {
	end, limited := ctx.Deadline()
	room := time.Until(end) * 3 / 4 // a batch that is cut off is lost
	switch {
	case w.unit == seconds && !limited:
		return w.total
	case w.unit == seconds && last == 0:
		return max(uint64(room.Seconds()), 1)
	case w.unit == seconds:
		return 0
	case last == 0:
		return w.first
	case !limited:
		return max(uint64(float64(last)*batchTime.Seconds()/took.Seconds()), 1)
	case room < min(took, leastShare/4): // it would all go to starting
		return 0
	}
	return uint64(float64(last) * min(room, max(batchTime, took)).Seconds() / took.Seconds())
}

func (w batches) complete(p progress) bool { return p.amount >= w.total }

func (w batches) describe(p progress) string {
	return fmt.Sprintf("%d of %d %s", min(p.amount, w.total), w.total, w.unit)
}
