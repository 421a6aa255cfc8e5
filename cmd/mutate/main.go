package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"
)

// options configure one run.
type options struct {
	root, state  string // the module, and the directory for results
	harmless     map[string]bool
	sample       int
	seed         uint64
	time, effort time.Duration
}

func main() {
	var o options
	flag.IntVar(&o.sample, "sample", 0, "run so many mutants of each area; 0: all")
	flag.Uint64Var(&o.seed, "seed", 1, "choose another sample, and another order")
	flag.DurationVar(&o.time, "time", 0, "stop after this time; the next run continues")
	flag.DurationVar(&o.effort, "effort", 0, "call a mutant a survivor after tests of this duration; the next run continues")
	flag.StringVar(&o.state, "state", "build/mutate", "the directory for results")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	chosen, err := chooseAreas(flag.Args())
	if err == nil {
		o.root, err = os.Getwd()
	}
	if err == nil {
		o.harmless, err = parseHarmless(harmlessText)
	}
	survivors := 0
	if err == nil {
		survivors, err = o.run(ctx, chosen, os.Stdout)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "mutate:", err)
		os.Exit(2)
	}
	if survivors > 0 {
		os.Exit(1)
	}
}

func chooseAreas(names []string) (chosen []area, err error) {
	var known []string
	for _, a := range areas {
		known = append(known, a.name)
		if len(names) == 0 || slices.Contains(names, a.name) {
			chosen = append(chosen, a)
		}
	}
	for _, name := range names {
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("there is no area %q; there are %s", name, strings.Join(known, ", "))
		}
	}
	return chosen, nil
}

// counts are the outcome of an area. Mutants that are none of the three have not been run.
type counts struct{ mutants, killed, harmless, survived int }

// run judges some areas, and prints their survivors and a summary.
func (o *options) run(ctx context.Context, chosen []area, out io.Writer) (survivors int, err error) {
	if err := os.MkdirAll(o.state, 0o755); err != nil {
		return 0, err
	}
	r, err := openResults(filepath.Join(o.state, "results.jsonl"))
	if err != nil {
		return 0, err
	}
	defer r.file.Close()
	if o.time > 0 {
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, o.time)
		defer cancel()
	}
	summary := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(summary, "AREA\tMUTANTS\tRUN\tKILLED\tHARMLESS\tSURVIVED\t")
	for _, a := range chosen {
		c, err := o.runArea(ctx, a, r, out)
		if err != nil {
			return 0, fmt.Errorf("%s: %w", a.name, err)
		}
		fmt.Fprintf(summary, "%s\t%d\t%d\t%d\t%d\t%d\t\n", a.name, c.mutants, c.killed+c.harmless+c.survived, c.killed, c.harmless, c.survived)
		survivors += c.survived
	}
	if ctx.Err() != nil {
		fmt.Fprintln(out, "stopped early; the same command continues")
	}
	return survivors, summary.Flush()
}

func (o *options) runArea(ctx context.Context, a area, r *results, out io.Writer) (c counts, err error) {
	work, err := os.MkdirTemp("", "mutate")
	if err != nil {
		return c, err
	}
	defer os.RemoveAll(work)
	s, err := newSuite(o.root, work, a)
	if err != nil {
		return c, err
	}
	j := &judge{suite: s, results: r, log: out, effort: o.effort, killers: map[[2]string]bool{}}
	err = j.traceTests(ctx)
	traced, judged := err == nil, map[int]bool{}
	for _, m := range o.choose(s.mutants) {
		if err == nil && !j.killed(m) && !o.harmless[m.name] {
			err = j.try(ctx, m)
			judged[m.number] = err == nil
		}
	}
	if err != nil && ctx.Err() == nil {
		return c, err
	}
	c.mutants = len(s.mutants)
	for _, m := range s.mutants {
		left, reaching := j.candidates(m)
		switch {
		case o.harmless[m.name]:
			c.harmless++
		case j.killed(m):
			c.killed++
		case judged[m.number] || traced && reaching > 0 && len(left) == 0:
			c.survived++
			fmt.Fprintf(out, "%s\n\tline %d: %s\n", m.name, m.line, describeSurvivor(reaching, len(left)))
		}
	}
	return c, nil
}

func describeSurvivor(reaching, left int) string {
	if reaching == 0 {
		return "no test reaches it"
	}
	return fmt.Sprintf("%d of the %d tests that reach it were run, and pass", reaching-left, reaching)
}

// choose returns the sample. A mutant's place depends only on its name and the seed, so edits change the sample little.
func (o *options) choose(all []mutant) []mutant {
	place := func(m mutant) string { return hash(fmt.Sprint(o.seed), m.name) }
	all = slices.SortedFunc(slices.Values(all), func(a, b mutant) int { return cmp.Compare(place(a), place(b)) })
	return all[:min(len(all), cmp.Or(o.sample, len(all)))]
}
