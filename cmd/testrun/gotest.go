package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"ringo/testkit/testreport"
)

// goTest is a call of "go test".
type goTest struct {
	packages  []string
	run, skip string
	flags     []string
	env       []string      // {root} stands for the checkout
	timeout   time.Duration // of each package; 0: none
}

func (g goTest) within(timeout time.Duration) goTest {
	g.timeout = timeout
	return g
}

// list returns the import paths of the packages. One that does not compile is among them.
func (g goTest) list(ctx context.Context, root string) ([]string, error) {
	var out []byte
	const mark = "package "
	args := append([]string{"go", "list", "-e", "-f", mark + "{{.ImportPath}}"}, g.packages...)
	err := runGroup(ctx, root, nil, args, func(r io.Reader) { out, _ = io.ReadAll(r) })
	var all []string
	for line := range strings.Lines(string(out)) {
		if name, ok := strings.CutPrefix(strings.TrimSpace(line), mark); ok {
			all = append(all, name)
		}
	}
	if err != nil || len(all) == 0 {
		return nil, fmt.Errorf("go list %s finds no packages: %s", strings.Join(g.packages, " "), strings.TrimSpace(string(out)))
	}
	return all, nil
}

// testID names a test, or without test a package.
type testID struct{ pkg, test string }

func (id testID) String() string { return strings.TrimSpace(id.pkg + " " + id.test) }

// outcome is what a call of "go test" has shown so far.
type outcome struct {
	job      *job
	onPass   func(id testID, parallel bool)
	passes   int // of tests
	failures []string
	parallel map[testID]bool
	lastLog  map[testID]string
}

// test runs "go test", and calls onPass as each test or package passes. It returns how many tests have
// passed. What the end of ctx cuts off is no failure.
func (j *job) test(ctx context.Context, g goTest, onPass func(id testID, parallel bool)) (passes int, err error) {
	r := j.runner
	root, err := filepath.Abs(r.root)
	if err != nil {
		return 0, err
	}
	env := slices.Clone(g.env)
	for i := range env {
		env[i] = strings.ReplaceAll(env[i], "{root}", root)
	}
	args := slices.Concat([]string{"go", "test", "-json", "-count=1", "-vet=off", "-timeout=" + g.timeout.String(), "-run=" + g.run, "-skip=" + g.skip}, g.flags, g.packages)
	o := &outcome{job: j, onPass: onPass, parallel: map[testID]bool{}, lastLog: map[testID]string{}}
	err = runGroup(ctx, root, env, args, func(in io.Reader) {
		r.report.Read(in, func(e testreport.Event) {
			if ctx.Err() == nil {
				r.report.Add(e)
				o.add(e)
			}
		})
	})
	if ctx.Err() != nil {
		r.report.ForgetRunning()
		err = nil
	}
	r.report.FailRunning()
	if len(o.failures) > 0 {
		err = errors.New(abridge(o.failures))
	}
	return o.passes, err
}

var (
	logLine = regexp.MustCompile(`^\s+\S+\.go:\d+: (.*)`)
	// otherTier matches the reasons of tests that another target runs.
	otherTier = regexp.MustCompile(`make (soak|bench|pictures)`)
)

func (o *outcome) add(e testreport.Event) {
	id := testID{e.Package, e.Test}
	switch e.Action {
	case "pause":
		o.parallel[id] = true
	case "output":
		// The event "pass" of a parallel test is held back until the next test prints something.
		if e.Test != "" && strings.HasPrefix(strings.TrimSpace(e.Output), "--- PASS: "+e.Test+" (") {
			o.passes++
			o.onPass(id, o.parallel[id])
		} else if m := logLine.FindStringSubmatch(e.Output); m != nil {
			o.lastLog[id] = m[1]
		}
	case "fail":
		if !slices.ContainsFunc(o.failures, func(f string) bool {
			return strings.HasPrefix(f, id.String()+"/") || strings.HasPrefix(f, id.String()+" ")
		}) {
			o.failures = append(o.failures, id.String())
		}
	case "pass", "skip":
		if e.Test == "" {
			o.onPass(id, false)
		} else if why := o.lastLog[id]; e.Action == "skip" && !otherTier.MatchString(why) {
			o.job.record(record{Skipped: id.String() + ": " + why})
		}
		delete(o.lastLog, id)
	}
}

// abridge names the first few.
func abridge(names []string) string {
	const most = 3
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	}
	return strings.Join(names, ", ")
}
