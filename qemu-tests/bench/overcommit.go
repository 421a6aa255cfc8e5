package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	qemutests "ringo/qemu-tests"
	"ringo/qemu-tests/tiny"
)

const (
	rowScanLarge = "scan-large"
	rowScanSmall = "scan-small"
	rowLoss      = "busy-guest-loss"
	rowLossEarly = "busy-guest-loss-early"

	perGiB = ": one scan of a GiB"
	// scanSeconds pass from one scan to the next. A window has three of them.
	scanSeconds, scanWindow = 10, 30
	// The first guest has its pages large until the second starts, and leaves the pool short. The
	// scanner then takes 16 scans to split them all.
	secondStart, allSmall = 40, 220
)

// scanning measures the scans of a node of 2 GiB.
func (l *lab) scanning(ctx context.Context) []Row {
	sparse := func(mib int) qemutests.Source {
		return qemutests.Source{Bytes: func() []byte { return tiny.Sparse(mib) }}
	}
	script := slices.Repeat([]string{metricsPattern(`"event":"paging"`)}, allSmall+scanWindow+1)
	return scanRows(l.run(ctx, qemutests.Case{
		Name: "bench-scanning", About: "ticks of the scanner", Timeout: 5 * time.Minute, Memory: "2G", Append: "metrics",
		Config: "node: {memory-unbacked: 2G}\nvms:\n" + dynamicTiny("a", 1040, "0s") + dynamicTiny("b", 752, fmt.Sprint(secondStart, "s")),
		Files:  map[string]qemutests.Source{"a": sparse(1040), "b": sparse(752)},
		Script: qemutests.Expect(script...), Exit: qemutests.Killed,
	}))
}

func scanRows(console []byte, failure error) []Row {
	all, err := metricsOf(console)
	samples := events(all, eventPaging)
	if len(samples) <= allSmall+scanWindow {
		return failed(errors.Join(fmt.Errorf("%w: only %d seconds", ErrSilent, len(samples)), err, failure), rowScanLarge, rowScanSmall)
	}
	return append(
		scanOf(rowScanLarge, samples[secondStart-scanWindow-3:][:scanWindow+1], 1),
		scanOf(rowScanSmall, samples[allSmall:][:scanWindow+1], 0)...)
}

// scanOf returns the cost of a scan. That is the median of the host's ticks in
// the window's three seconds with a scan, minus the median over all its
// seconds. large is the share of memory that must be in large pages.
func scanOf(name string, window []metrics, large float64) []Row {
	p := window[len(window)-1].Paging
	if share := float64(p.ActiveLarge) / float64(p.Assigned); p.Assigned < 1<<30 || share < large-0.02 || share > large+0.02 {
		return failed(fmt.Errorf("%d MiB of %d are in large pages", p.ActiveLarge>>20, p.Assigned>>20), name)
	}
	host := func(m metrics) float64 { return float64(m.Ticks - m.Idle - m.Guests) }
	var seconds []float64
	for i, m := range window[1:] {
		seconds = append(seconds, host(m)-host(window[i]))
	}
	slices.Sort(seconds)
	scan := seconds[len(seconds)-2] - seconds[len(seconds)/2]
	return []Row{
		newRow(name, unitPercent, 100*scan/(scanSeconds*1e9)),
		newRow(name+perGiB, unitTicks, float64(uint64(scan*(1<<30)/float64(p.Assigned)))),
	}
}

const (
	// idlers and the busy guest hold more than their node has RAM.
	idlers, neighboursRAM = 4, 320 << 20
	// The busy guest begins after coldSeconds, when their pages are cold, or after earlySeconds, when they
	// still count as active.
	coldSeconds, earlySeconds = 130, 25
	// A pass takes 0.16 s.
	warmPasses, timedPasses = 32, 128
)

// neighbours measures what a busy guest loses beside idle ones that do not all fit into RAM.
func (l *lab) neighbours(ctx context.Context) []Row {
	disk, err := newSwapFile(swapBytes)
	if err != nil {
		return failed(err, rowLoss, rowLossEarly)
	}
	defer disk.remove()
	alone, err := passOf(0)(l.run(ctx, neighboursRun(disk, 0, 1)))
	if err != nil {
		return failed(err, rowLoss, rowLossEarly)
	}
	loss := func(name string, wait int) []Row {
		beside, err := passOf(idlers)(l.run(ctx, neighboursRun(disk, idlers, wait)))
		if err != nil {
			return failed(err, name)
		}
		return []Row{newRow(name, unitPercent, 100*(1-alone/beside)), newRow(name+": beside them", unitTicks, beside)}
	}
	return slices.Concat(loss(rowLoss, coldSeconds), []Row{newRow(rowLoss+": a pass alone", unitTicks, alone)}, loss(rowLossEarly, earlySeconds))
}

func neighboursRun(disk swapFile, idlers, wait int) qemutests.Case {
	c := qemutests.Case{
		Name: fmt.Sprint("bench-neighbours-", wait), About: "a busy guest beside idle ones", Timeout: 10 * time.Minute,
		Memory: fmt.Sprint(neighboursRAM>>20, "M"), Append: "metrics", Args: disk.countedArgs(),
		Config: "node: {swap: {device: nvme0n1}}\nvms:\n" + dynamicTiny("busy", tiny.PagingRAM>>20, "0s"),
		Files:  map[string]qemutests.Source{"busy": {Bytes: func() []byte { return tiny.Worker(programPages(), wait, warmPasses, timedPasses) }}},
		Script: qemutests.Expect(`\[busy: `), Exit: qemutests.Killed,
	}
	for i := range idlers {
		name := fmt.Sprint("idle", i)
		c.Config += dynamicTiny(name, tiny.PagingRAM>>20, "1s")
		c.Files[name] = qemutests.Source{Bytes: func() []byte { return tiny.Idler(programPages()) }}
	}
	return c
}

// passOf reads the ticks of a pass. All guests must have filled their pages.
func passOf(idlers uint64) func(console []byte, failure error) (float64, error) {
	return func(console []byte, failure error) (float64, error) {
		pass := pickRows(console, failure, []string{"pass"}, func(name string) string { return name })[0]
		if pass.Problem != "" {
			return 0, errors.New(pass.Problem)
		}
		all, err := metricsOf(console)
		if !slices.ContainsFunc(all, func(m metrics) bool {
			return m.Paging.Assigned+m.Paging.Compressed+m.Paging.Swapped >= (idlers+1)*tiny.PagingData
		}) {
			return 0, errors.Join(errors.New("the guests have not filled their pages"), err)
		}
		return pass.Value, nil
	}
}
