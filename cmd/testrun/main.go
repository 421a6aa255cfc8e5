package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// options are the command line.
type options struct {
	parts       string
	list, fresh bool
	budget      time.Duration // 0: none

	raceTests, racePackages string
	seeds, stops            uint64
	seedOffset              uint64
	soak                    time.Duration
}

// seedOffsetVariable gives the number of seeds that a soak skips in each
// simulation. It is a variable rather than a flag because hashTree covers the
// variables. So runs with different offsets are never added up.
const seedOffsetVariable = "RINGO_SEED_OFFSET"

var errUsage = errors.New("usage")

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	var passed bool
	o, s, err := parse(os.Args[1:])
	if err == nil {
		passed, err = execute(ctx, ".", s, o, os.Stdout)
	}
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "testrun:", err)
	}
	if errors.Is(err, errUsage) {
		os.Exit(2)
	} else if !passed {
		os.Exit(1)
	}
}

func parse(args []string) (o options, s suite, err error) {
	f := flag.NewFlagSet("testrun", flag.ContinueOnError)
	f.SetOutput(io.Discard)
	f.StringVar(&o.parts, "parts", "", "")
	f.BoolVar(&o.list, "list", false, "")
	f.BoolVar(&o.fresh, "fresh", false, "")
	f.StringVar(&o.raceTests, "race-tests", "", "")
	f.StringVar(&o.racePackages, "race-packages", "", "")
	f.Uint64Var(&o.seeds, "seeds", 0, "")
	f.Uint64Var(&o.stops, "stops", 0, "")
	for name, to := range map[string]*time.Duration{"budget": &o.budget, "soak": &o.soak} {
		f.Func(name, "", func(text string) (err error) {
			if *to, err = time.ParseDuration(text); err != nil || *to < 0 || name == "budget" && *to == 0 {
				return errors.New("want a time such as 90m or 2h")
			}
			return nil
		})
	}
	if err := f.Parse(args); err != nil {
		return o, s, fmt.Errorf("%w: %w", errUsage, err)
	}
	if text := os.Getenv(seedOffsetVariable); text != "" {
		if o.seedOffset, err = strconv.ParseUint(text, 10, 32); err != nil {
			return o, s, fmt.Errorf("%w: %s is %q, want a number of seeds", errUsage, seedOffsetVariable, text)
		}
	}
	for _, s := range []suite{testAll(o), soak(o)} {
		if f.NArg() == 1 && f.Arg(0) == s.name {
			return o, s, nil
		}
	}
	return o, s, fmt.Errorf("%w: found %q, want test-all or soak", errUsage, f.Args())
}

// execute runs or lists a suite in the checkout at root, and reports whether it passed.
func execute(ctx context.Context, root string, s suite, o options, out io.Writer) (passed bool, err error) {
	if s.parts, err = s.choose(o.parts); err != nil {
		return false, err
	}
	r := newRunner(root, s, out)
	if !o.list {
		unlock, err := lockState(root)
		if err != nil {
			return false, err
		}
		defer unlock()
	}
	if err := r.load(o.fresh && !o.list); err != nil {
		return false, err
	}
	if o.list {
		r.list()
		return true, nil
	}
	r.run(ctx, o.budget)
	return r.summarize(ctx.Err() != nil), nil
}

// choose returns the parts of some names, which spaces or commas separate; without names all.
func (s suite) choose(names string) ([]part, error) {
	wanted := strings.Fields(strings.ReplaceAll(names, ",", " "))
	var all []string
	for _, p := range s.parts {
		all = append(all, p.name)
	}
	for _, name := range wanted {
		if !slices.Contains(all, name) {
			return nil, fmt.Errorf("%w: %s has no part %q; its parts are %s", errUsage, s.name, name, strings.Join(all, ", "))
		}
	}
	return slices.DeleteFunc(slices.Clone(s.parts), func(p part) bool { return len(wanted) > 0 && !slices.Contains(wanted, p.name) }), nil
}
