package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	qemutests "ringo/qemu-tests"
)

func main() {
	asJSON := flag.Bool("json", false, "print JSON instead of a table")
	quick := flag.Bool("quick", false, "leave out the boots of Linux and the mitigations")
	only := flag.String("only", "", "measure only these parts, with commas between them, such as exits,disks")
	name := flag.String("emulator", "qemu", "qemu: AMD-V; bochs: VT-x")
	build := flag.String("build", "build", "folder of what was built; logs go there too")
	image := flag.String("image", "", "Ringo's image (default: ringo in the build folder)")
	saved := flag.Bool("compare", false, "measure nothing, print reports saved as JSON side by side: --compare FILE...")
	what := flag.String("profile", "", "measure nothing, print where the host's instructions of one row go, such as net-round-trip")
	pgo := flag.String("pgo", "", "measure nothing, write the profile by which the compiler optimizes the image, such as cmd/ringo/calls.pgo")
	alone := flag.Bool("alone", false, "measure without Linux or KVM beside Ringo")
	pattern := flag.String("rows", "", "of the applications, the nested hypervisors, fault tolerance and the cluster's data path, measure only the rows that match this regular expression")
	flag.Parse()
	rows, err := regexp.Compile(*pattern)
	if err != nil {
		usage("--rows: " + err.Error())
	}
	e, ok := emulators[*name]
	switch {
	case *saved && flag.NArg() > 0:
		end(compare(os.Stdout, flag.Args()))
		return
	case *saved:
		usage("--compare needs files")
	case flag.NArg() > 0:
		usage(fmt.Sprintf("unknown argument %q", flag.Arg(0)))
	case !ok:
		usage(fmt.Sprintf("unknown emulator %q; there are qemu and bochs", *name))
	}
	l, err := newLab(e, *build, *image)
	end(err)
	l.rows, l.alone = rows, *alone
	if *what != "" || *pgo != "" {
		if *pgo != "" {
			end(l.guide(context.Background(), *pgo))
		} else {
			end(l.profile(context.Background(), *what, os.Stdout))
		}
		return
	}
	chosen, err := choose(e, *quick, *only)
	if err != nil {
		usage(err.Error())
	}
	if slices.ContainsFunc(chosen, func(p part) bool { return p.when == withTaps }) {
		if err := isolate(); err != nil {
			fmt.Fprintln(os.Stderr, "bench:", err) // the other parts can do without
		}
	}
	report, err := l.report(context.Background(), chosen)
	end(err)
	print := report.table
	if *asJSON {
		print = report.json
	}
	end(print(os.Stdout))
	if unmeasured, _ := report.problems(); unmeasured > 0 {
		os.Exit(1)
	}
}

// usage ends the command for what it was called with.
func usage(problem string) {
	fmt.Fprintln(os.Stderr, "bench:", problem)
	flag.Usage()
	os.Exit(2)
}

// end ends the command if there is an error.
func end(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

// report measures the chosen parts.
func (l *lab) report(ctx context.Context, chosen []part) (*Report, error) {
	name, err := l.name(ctx)
	if err != nil {
		return nil, err
	}
	r := &Report{Date: time.Now().Format(time.DateOnly), Emulator: name, Clock: l.clock, Peer: peerName}
	for _, p := range chosen {
		r.Rows = append(r.Rows, p.measure(l, ctx)...)
	}
	peer, err := l.measurePeer(ctx, chosen)
	if err != nil {
		r.Rows = append(r.Rows, failed(err, "the peer")...)
	}
	hold(r.Rows, slices.Concat(l.budgets, siteBudgets, peer.controllerBudgets()), peer)
	return r, nil
}

// part is a group of rows that are measured together.
type part struct {
	name    string
	when    scope
	measure func(*lab, context.Context) []Row
}

// scope says when a part is measured without being asked for by name.
type scope uint8

const (
	always scope = iota
	unlessQuick
	unlessQuickSVM // and in QEMU only: what the guests do would take hours in Bochs
	withTaps       // the same, in a network namespace
	neverSVM       // in QEMU only, and too slow for every run
)

// parts are all groups, in the report's order.
var parts = []part{
	{"exits", always, (*lab).exits},
	{"uart", always, (*lab).uart},
	{"heavy", always, (*lab).heavy},
	{"mitigations", unlessQuick, (*lab).mitigations},
	{"linux", unlessQuick, (*lab).linux},
	{"nested", unlessQuick, (*lab).nested},
	{"firmware", unlessQuickSVM, (*lab).guestFirmware},
	{"hyper-v", unlessQuickSVM, (*lab).hyperV},
	{"many-cpus", unlessQuickSVM, (*lab).manyCPUs},
	{"apps", unlessQuickSVM, (*lab).applications},
	{"latency", unlessQuickSVM, (*lab).latency},
	{"unloaded", unlessQuickSVM, (*lab).unloaded},
	{"disks", unlessQuickSVM, (*lab).disks},
	{"assigned", unlessQuickSVM, (*lab).assigned},
	{"controllers", unlessQuickSVM, (*lab).controllers},
	{"networks", unlessQuickSVM, (*lab).networks},
	{connectionRows, unlessQuickSVM, (*lab).connections},
	{"migration", unlessQuickSVM, (*lab).migrations},
	{"ft", unlessQuickSVM, (*lab).faultTolerance},
	{"live", unlessQuickSVM, (*lab).liveRestarts},
	{"live-large", unlessQuickSVM, (*lab).largeLiveRestarts},
	{"live-faults", unlessQuickSVM, (*lab).liveFaults},
	{"files", unlessQuickSVM, (*lab).files},
	{"live-restore", unlessQuickSVM, (*lab).liveRestore},
	{"memory", unlessQuickSVM, (*lab).memory},
	{"scanning", unlessQuickSVM, (*lab).scanning},
	{"neighbours", unlessQuickSVM, (*lab).neighbours},
	{"stack", unlessQuickSVM, (*lab).ownStack},
	{"iscsi", withTaps, overISCSI.measure},
	{"nvme-tcp", withTaps, overNVMe.measure},
	{"nfs", withTaps, overNFS.measure},
	{"pools", withTaps, (*lab).pools},
	{"transfers", withTaps, (*lab).transfers},
	{thinRows, unlessQuickSVM, (*lab).thin},
	{mirrorRows, unlessQuickSVM, (*lab).mirror},
	{flushRows, unlessQuickSVM, (*lab).flushes},
	{driverVMRows, unlessQuickSVM, (*lab).driverVM},
	{driverPortRows, withTaps, (*lab).driverPorts},
	{"footprint", always, (*lab).footprint},
	{"managed", always, (*lab).managed},
	{"start", always, (*lab).start},
	{siteRows, neverSVM, (*lab).site},
	{"density", neverSVM, (*lab).density},
}

// choose returns the parts that an emulator can measure. only is a
// comma-separated list of names. If it is empty, choose returns all parts that
// are not too slow.
func choose(e emulator, quick bool, only string) ([]part, error) {
	var some []part
	var known []string
	names := strings.FieldsFunc(only, func(r rune) bool { return r == ',' })
	for _, p := range parts {
		if p.when >= unlessQuickSVM && e.program != qemutests.QEMU {
			continue
		}
		known = append(known, p.name)
		if slices.Contains(names, p.name) || len(names) == 0 && p.when != neverSVM && (!quick || p.when == always) {
			some = append(some, p)
		}
	}
	for _, n := range names {
		if !slices.Contains(known, n) {
			return nil, fmt.Errorf("there is no part %q in this emulator; there are %s", n, strings.Join(known, ", "))
		}
	}
	return some, nil
}

// lab runs test cases with one image in one emulator.
type lab struct {
	qemutests.Lab
	emulator
	image string // seen from the build folder
	path  string // seen from here

	// Of the cluster's data path: the rows to measure, and whether without Linux.
	rows  *regexp.Regexp
	alone bool
}

func newLab(e emulator, build, image string) (*lab, error) {
	if image == "" {
		image = filepath.Join(build, "ringo")
	}
	from, err := filepath.Abs(build)
	if err != nil {
		return nil, err
	}
	to, err := filepath.Abs(image)
	if err != nil {
		return nil, err
	}
	name, err := filepath.Rel(from, to)
	return &lab{Build: build, emulator: e, image: name, path: image}, err
}

// run carries out a test case and gives its console, as far as it came.
func (l *lab) run(ctx context.Context, s qemutests.Case) ([]byte, error) {
	s.Icount = true
	return l.runAsItIs(ctx, s)
}

// runAsItIs is run in real time, unless the test case counts instructions.
func (l *lab) runAsItIs(ctx context.Context, s qemutests.Case) ([]byte, error) {
	s.Emulator = cmp.Or(s.Emulator, l.program)
	s.Timeout *= time.Duration(l.patience)
	if s.Kernel == "" && s.Image == "" {
		s.Image = l.image
	}
	r := l.Lab.Run(ctx, s, 1)
	console, err := os.ReadFile(r.Log)
	if r.Verdict != qemutests.Pass {
		err = fmt.Errorf("%v", r)
	}
	return console, err
}
