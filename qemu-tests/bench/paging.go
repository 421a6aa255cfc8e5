package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	qemutests "ringo/qemu-tests"
	"ringo/qemu-tests/peer"
	"ringo/qemu-tests/tiny"
)

// Rows of the part "memory".
const (
	rowCompressed = "fault-compressed"
	rowSwapped    = "fault-swapped"
	rowFirstTouch = "fault-first-touch"
	rowCompress   = "evict-compress"
)

const (
	// What a fault on an evicted page may take of what the peer takes.
	faultMust, faultAim = 1.0, 0.6
	// leastFaults make a mean.
	leastFaults = 1000
	pageBytes   = 4096
	swapBytes   = 512 << 20
)

// tier is where a guest's pages are evicted to.
type tier struct {
	fault string // its first row
	swap  bool
}

var (
	compressedTier = tier{rowCompressed, false}
	swapTier       = tier{rowSwapped, true}
)

// guest has the time of its host's eviction. The emulated disk answers in real time.
func (t tier) guest() []byte {
	if t.swap {
		return tiny.FaultBench(noise(), 8, false)
	}
	return tiny.FaultBench(programPages(), 5, true)
}

func (t tier) rows() []string {
	if t.swap {
		return []string{t.fault}
	}
	return []string{t.fault, rowFirstTouch, rowCompress}
}

// memory measures faults and evictions, beside the peer's.
func (l *lab) memory(ctx context.Context) (rows []Row) {
	disk, err := newSwapFile(swapBytes)
	if err != nil {
		return failed(err, append(compressedTier.rows(), swapTier.rows()...)...)
	}
	defer disk.remove()
	var ours []peerFigures
	var problems []error
	tiers := []tier{compressedTier, swapTier}
	for _, t := range tiers {
		console, failure := l.run(ctx, t.run(disk))
		figures, err := t.ofRingo(console)
		ours, problems = append(ours, figures), append(problems, errors.Join(err, failure))
	}
	parts, failure := l.pagingPeer(ctx, disk, tiers)
	for i, t := range tiers {
		theirs, err := t.ofPeer(parts[t.fault])
		rows = append(rows, t.beside(ours[i], theirs, problems[i])...)
		if err != nil {
			rows = append(rows, failed(errors.Join(err, failure), t.fault+": the peer")...)
		}
	}
	return rows
}

// beside makes the rows of a tier.
func (t tier) beside(ours, theirs peerFigures, err error) (rows []Row) {
	if err != nil {
		rows = failed(err, t.rows()...)
	} else {
		for _, name := range t.rows() {
			rows = append(rows, newRow(name, unitTicks, ours[name]))
		}
	}
	var budgets []budget
	if ticks, ok := theirs[t.fault]; ok {
		budgets = []budget{{t.fault, unitTicks, faultMust * ticks, faultAim * ticks}}
	}
	hold(rows, budgets, theirs)
	return rows
}

// swapFile is the file behind an NVMe disk.
type swapFile string

func newSwapFile(size int64) (swapFile, error) {
	f, err := os.CreateTemp("", "bench-swap")
	if err != nil {
		return "", err
	}
	return swapFile(f.Name()), errors.Join(f.Truncate(size), f.Close())
}

func (f swapFile) remove() { _ = os.Remove(string(f)) }

func (f swapFile) args() []string {
	return []string{"-drive", "if=none,id=swap,format=raw,cache=unsafe,file=" + string(f), "-device", "nvme,drive=swap,serial=swap"}
}

// countedArgs let idle time pass as real time does. Otherwise the clock would leap from timer to timer
// while the emulator reads the file.
func (f swapFile) countedArgs() []string { return append(f.args(), "-icount", "shift=0,sleep=on") }

// dynamicTiny defines a dynamic VM that runs the file of its name.
func dynamicTiny(name string, mib int, delay string) string {
	return fmt.Sprintf("- {name: %s, memory: %dM, memory-min: 32M, kernel: %[1]s, boot-protocol: pvh, debug-exit: true, start-delay: %[3]s}\n", name, mib, delay)
}

// run has a node with 158 MiB for VMs. When the guest has filled its pages, a second VM reserves
// most of the pool, and ends at once.
func (t tier) run(disk swapFile) qemutests.Case {
	c := qemutests.Case{
		Name: "bench-" + t.fault, About: "ticks of faults and evictions", Timeout: 4 * time.Minute, Memory: "256M", Append: "metrics",
		Config: "node: {memory-unbacked: 1G}\n",
		Files: map[string]qemutests.Source{
			"tiny": {Bytes: t.guest}, "hog": {Bytes: func() []byte { return tiny.Long(func(*tiny.Guest) {}) }},
		},
		Script: qemutests.Expect(tiny.PagingTouched, metricsPattern(`"event":"end"`)),
		Exit:   qemutests.Killed,
	}
	hog := 100 // leaves room for the compressed pages
	if t.swap {
		c.Config, c.Args, hog = "node: {swap: {device: nvme0n1}}\n", disk.countedArgs(), 110
	}
	c.Config += "vms:\n" + dynamicTiny("tiny", tiny.PagingRAM>>20, "0s") +
		fmt.Sprintf("- {name: hog, memory: %dM, kernel: hog, boot-protocol: pvh, debug-exit: true, start-delay: 3s}\n", hog)
	return c
}

// ofRingo reads a run's console. The node's counters must confirm the faults that the guest has seen.
func (t tier) ofRingo(console []byte) (peerFigures, error) {
	all, err := metricsOf(console)
	if err != nil {
		return nil, err
	}
	samples := events(all, eventPaging)
	out := workOf(samples, func(m metrics) uint64 { return m.Paging.Compressed + m.Paging.Swapped })
	_, touches, _ := bytes.Cut(console, []byte(tiny.PagingTouches))
	later, _ := metricsOf(touches)
	if l := events(later, eventPaging); len(l) > 0 && l[len(l)-1].Paging.Evicted > l[0].Paging.Evicted {
		return nil, errors.New("pages were evicted while the faults were timed: the node is too small for the second VM")
	}
	first := max(len(samples)-len(events(later, eventPaging))-3, 0) // with quiet seconds before
	in := workOf(samples[first:], func(m metrics) uint64 { return m.Paging.Refaulted })
	for _, m := range samples {
		if t.swap {
			in.Elsewhere = max(in.Elsewhere, m.Paging.Compressed/pageBytes)
		} else {
			in.Elsewhere = max(in.Elsewhere, m.Paging.Swapped/pageBytes)
		}
	}
	return t.figures(console, out, in)
}

// workOf sums over the seconds in which a counter of bytes has grown. It
// returns the pages, and the busy ticks beyond what an ordinary second has.
func workOf(samples []metrics, counter func(metrics) uint64) (w peer.Paged) {
	var quiet []uint64
	var seconds uint64
	for i := 1; i < len(samples); i++ {
		a, b := samples[i-1], samples[i]
		busy := b.Ticks - b.Idle - (a.Ticks - a.Idle)
		if counter(b) > counter(a) {
			w.Pages, w.Ticks, seconds = w.Pages+(counter(b)-counter(a))/pageBytes, w.Ticks+busy, seconds+1
		} else {
			quiet = append(quiet, busy)
		}
	}
	if quiet != nil {
		w.Ticks -= min(w.Ticks, seconds*slices.Min(quiet))
	}
	return w
}

func (t tier) ofPeer(p peer.Part) (peerFigures, error) {
	if p.Problem != "" {
		return nil, errors.New(p.Problem)
	}
	return t.figures(p.Console, p.Out, p.In)
}

// figures computes the figures of either Ringo or the peer. The guest does not
// time a fault from swap, because the time spent waiting for the disk depends
// on the emulator.
func (t tier) figures(console []byte, out, in peer.Paged) (peerFigures, error) {
	rows, err := exitRows(console)
	if err != nil {
		return nil, err
	}
	said := map[string]float64{}
	for _, r := range rows {
		said[r.Name] = r.Value
	}
	faults, loads := said["refault-count"], float64(in.Pages)
	switch {
	case faults < leastFaults, loads < 0.98*faults, loads > 1.02*faults, float64(in.Elsewhere) > 0.02*faults, out.Pages < in.Pages:
		return nil, fmt.Errorf("the guest has seen %v faults; its host has evicted %d pages and loaded %d, and %d were in another tier",
			faults, out.Pages, in.Pages, in.Elsewhere)
	case !t.swap && said["first-touch-count"] < leastFaults:
		return nil, fmt.Errorf("only %v first touches have faulted", said["first-touch-count"])
	}
	f := peerFigures{t.fault: said["refault"], rowFirstTouch: said["first-touch"], rowCompress: float64(out.Ticks / out.Pages)}
	if t.swap {
		f[t.fault] = float64((in.Ticks - uint64(said["refault-rest"])) / in.Pages)
	}
	return f, nil
}

// pagingPeer runs the same guests under KVM.
func (l *lab) pagingPeer(ctx context.Context, disk swapFile, tiers []tier) (map[string]peer.Part, error) {
	files, err := l.genericModules()
	if err != nil {
		return nil, err
	}
	var jobs []peer.Job
	for _, t := range tiers {
		files[t.fault] = t.guest()
		jobs = append(jobs, peer.Job{
			Name: t.fault, Args: tinyArgs(t.fault, tiny.PagingRAM>>20),
			Paging: &peer.Paging{Zswap: !t.swap, Empty: tiny.PagingEmpty, Filled: tiny.PagingFilled, Touches: tiny.PagingTouches, Touched: tiny.PagingTouched},
		})
	}
	run := l.genericRun("bench-peer-memory", disk.countedArgs())
	run.Append += " transparent_hugepage=never"
	return l.bootPeer(ctx, run, jobs, files)
}
