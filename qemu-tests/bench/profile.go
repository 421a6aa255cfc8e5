package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	qemutests "ringo/qemu-tests"
	"ringo/qemu-tests/bench/internal/trace"
	"ringo/qemu-tests/pathspeed"
	"ringo/qemu-tests/tiny"
)

// profiled is a guest that does one thing for long enough to be recorded.
type profiled struct {
	run   qemutests.Case
	ready string        // what it prints before it begins
	rest  time.Duration // how long it still takes then
	bytes int64         // of log; 0: profileBytes
	// blocks records translation blocks, for a machine whose peers give it up if it is too slow.
	blocks bool
	// start makes the network, targets and peers of a row of the cluster's data path, and gives run.
	start func(context.Context, *lab) (run qemutests.Case, stop func(), err error)
	node  int    // the one that is recorded, from 0, if run has several
	watch string // the run that prints ready, if it is another
}

// pathProfile is one of pathspeed.Loads.
func pathProfile(load string, start func(context.Context, *lab) (qemutests.Case, func(), error)) profiled {
	p := profiled{ready: pathspeed.Endless, start: start, blocks: true, bytes: profileBytes / 4}
	if strings.HasSuffix(load, "-1m") {
		p.bytes = profileBytes
	}
	return p
}

// noRoute is what a node logs that has lost its route through a peer.
const noRoute = "there is no route"

// profileRun is the name of the run that is recorded.
const profileRun = "bench-profile"

// ever is more reads than the recording lasts.
const ever = 100 * diskReads

// profiles are what --profile knows.
func profiles(disk swapFile) map[string]profiled {
	all := work()
	for _, loop := range loops {
		all[loop.name] = profiled{run: traceRun(loop), ready: traceReady}
	}
	for _, c := range controllers {
		all[c.row] = profiled{run: c.run(ever), ready: tiny.DiskReady, rest: time.Second}
	}
	all[rowCompress] = profiled{run: compressedTier.run(disk), ready: tiny.PagingFilled, rest: 2 * time.Second}
	all[rowCompressed] = profiled{run: compressedTier.run(disk), ready: tiny.PagingTouches}
	all[rowSwapped] = profiled{run: swapTier.run(disk), ready: tiny.PagingTouches, rest: time.Second}
	all[nestedPrefix+"exit"] = profiled{run: nestedLab{}.underRingo(tinyHypervisor(1e8)), ready: "bench shadow-fault", rest: 2 * time.Second, bytes: profileBytes / 8}
	overISCSI.profiles(all)
	overNVMe.profiles(all)
	overNFS.profiles(all)
	appProfiles(all)
	poolProfiles(all)
	thinProfiles(all)
	mirrorProfiles(all)
	driverVMProfiles(all)
	driverPortProfiles(all)
	transferProfiles(all)
	ftProfiles(all)
	return all
}

// work returns the workloads that --pgo profiles. It has no guest that only
// causes exits: with such a guest, the compiler inlines less of the other code,
// and exits get no cheaper.
func work() map[string]profiled {
	all := map[string]profiled{}
	for _, way := range []networkWay{direct, throughRules, throughNAT} {
		all[rowRoundTrip+string(way)] = profiled{run: networkRun(100*networkTrips, way), ready: "bench " + rowTCP, rest: time.Second}
	}
	for _, d := range []disk{ramDisk, nvmeDisk} {
		for _, depth := range diskDepths {
			all[d.row(depth)] = profiled{run: diskRun(d, depth, ever), ready: "RINGO-GUEST-UP", rest: 3 * time.Second}
		}
	}
	return all
}

// profileBytes is how much log to make: some dozens of round trips.
const profileBytes = 200 << 20

// longProfile is enough for the work on a MiB.
const longProfile = 4 * profileBytes

// profile prints which functions of the host execute how many instructions while a
// guest does what a row measures.
func (l *lab) profile(ctx context.Context, name string, out io.Writer) error {
	if profiles("")[name].start != nil {
		if err := isolate(); err != nil {
			return err
		}
	}
	disk, err := newSwapFile(swapBytes)
	if err != nil {
		return err
	}
	defer disk.remove()
	p, ok := profiles(disk)[name]
	if !ok {
		return fmt.Errorf("there is no profile %q; there are %s", name, strings.Join(slices.Sorted(maps.Keys(profiles(disk))), ", "))
	}
	if p.watch != "" {
		_ = os.Remove(l.console(p.watch)) // an old one would look ready
	}
	if p.start != nil {
		var stop func()
		if p.run, stop, err = p.start(ctx, l); err != nil {
			return err
		}
		defer stop()
	}
	names, err := trace.Names(filepath.Join(l.Build, cmp.Or(p.run.Image, l.image)) + ".elf")
	if err != nil {
		return err
	}
	return l.record(ctx, p, func(log io.Reader) error {
		count := trace.ProfileQEMU
		if p.blocks {
			count = trace.ProfileBlocks
		}
		found, err := count(log, names)
		if err != nil {
			return err
		}
		return printProfile(out, found)
	})
}

// guide writes the profile by which the compiler optimizes the image: the calls that the
// host makes while guests work.
func (l *lab) guide(ctx context.Context, path string) error {
	source, err := trace.ReadSource(l.path + ".elf")
	if err != nil {
		return err
	}
	calls := trace.Calls{Source: source}
	all := work()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if err := l.record(ctx, all[name], calls.AddQEMU); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	return errors.Join(calls.Write(f), f.Close())
}

// record runs a guest, and gives read the log of its instructions.
func (l *lab) record(ctx context.Context, p profiled, read func(log io.Reader) error) error {
	folder, err := os.MkdirTemp("", "bench")
	if err != nil {
		return err
	}
	defer os.RemoveAll(folder)
	monitor, log := filepath.Join(folder, "qmp"), filepath.Join(folder, "log")
	p.run.Name = profileRun
	p.run = withArgs(p.run, p.node, "-qmp", "unix:"+monitor+",server=on,wait=off", "-D", log)
	console := l.console(cmp.Or(p.watch, profileRun))
	_ = os.Remove(l.console(profileRun)) // an old one would look ready

	ctx, cancel := context.WithTimeout(ctx, p.run.Timeout)
	defer cancel()
	recorded := make(chan error, 1)
	go func() {
		recorded <- trace.Recording{Monitor: monitor, Log: log, Blocks: p.blocks, Bytes: cmp.Or(p.bytes, profileBytes), Ready: func() (bool, error) {
			ok, err := contains(console, p.ready)
			if ok {
				time.Sleep(p.rest)
			}
			return ok, err
		}}.Record(ctx)
	}()
	_, err = l.run(ctx, p.run) // it fails: the recording ends the emulator
	cancel()
	if failure := <-recorded; failure != nil {
		return errors.Join(failure, err)
	}
	if lost, _ := contains(console, noRoute); lost {
		return errors.New("the recording has slowed a node so much that its peer gave it up; try again on a quieter machine")
	}
	f, err := os.Open(log)
	if err != nil {
		return err
	}
	defer f.Close()
	return read(f)
}

// printProfile shows the functions that matter.
func printProfile(out io.Writer, p trace.Profile) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintf(w, "%d\texits\t\n%d\tinstructions of guests\t\n%d\tof the host, among them:\t\n", p.Exits, p.Guest, p.Host)
	for _, f := range p.Functions {
		if f.Instructions*1000 < p.Host {
			break
		}
		fmt.Fprintf(w, "%d\t%.1f %%\t %s\n", f.Instructions, 100*float64(f.Instructions)/float64(p.Host), f.Name)
	}
	return w.Flush()
}
