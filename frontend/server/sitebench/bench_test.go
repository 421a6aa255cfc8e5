package sitebench

import (
	"flag"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"ringo/api/client"
	v1 "ringo/api/v1"
)

var (
	measure = flag.Bool("site", false, "run the benchmark")
	nodes   = flag.Int("nodes", 16, "the site's nodes")
	perNode = flag.Int("vms", 125, "the VMs of each node")
)

// The maxima.
const (
	mostNodes      = 64
	mostVMs        = 10_000
	mostVMsOfANode = 1000
)

// row prints a figure for qemu-tests/bench.
func row[N ~int | ~int64 | ~uint64 | ~float64](name, unit string, value, per N) {
	fmt.Printf("site-row %s %s %.4g\n", name, unit, float64(value)/float64(per))
}

func rowInMillis(name string, d time.Duration) { row(name, "ms", d, time.Millisecond) }

func needBenchmark(t *testing.T) {
	if !*measure {
		t.Skip("make bench runs it")
	}
}

func TestSite(t *testing.T) {
	needBenchmark(t)
	p := startProfiler(t)
	onSite(t, *nodes, func(s *site) {
		p.profile("making", func() { s.addVMs(*perNode) })
		s.addJob()
		p.profile("backup", func() { s.backUp() })
		time.Sleep(2 * time.Minute)
		row("state", "MiB", s.stateBytes(), 1<<20)
		var idle time.Duration
		p.profile("idle", func() { idle = s.idleMinute().cpu })
		rowInMillis("idle-cpu", idle/time.Duration(*nodes))
		s.measureRequests()
		if p != nil {
			s.profileRequests(p)
		}

		s.measurePages(func() {
			s.measureChanges()
			rowInMillis("failover", s.loseNode())
		})
		rowInMillis("power-cut", s.cutPower())

		p.profile("copying", func() { s.copyRecords(mostVMs) })
		row("state-most", "MiB", s.stateBytes(), 1<<20)
		p.profile("idle-most", func() { row("idle-cpu-most", "%", 100*s.idleMinute().cpu, idle) })
		s.powerOff() // an orderly shutdown of all nodes takes minutes of CPU time
	})
}

func (s *site) measureRequests() {
	rowInMillis("list-vms-cpu", s.request("/v1/vms?cluster=true").cpu)
	rowInMillis("list-snapshots-cpu", s.request("/v1/snapshots?cluster=true").cpu)
	rowInMillis("show-vm-cpu", s.request("/v1/vms/"+s.vms[len(s.vms)-1]).cpu)
}

// profileRequests repeats the lists, which are too short for a profile.
func (s *site) profileRequests(p *profiler) {
	for _, list := range []string{"vms", "snapshots"} {
		p.profile("list-"+list, func() {
			for range 10 {
				time.Sleep(2 * time.Second)
				s.get(s.admins[0], "/v1/"+list+"?cluster=true")
			}
		})
	}
}

// measurePages measures five idle pages, and leaves them open during some other work.
func (s *site) measurePages(during func()) {
	const pages = 5
	var loaded atomic.Int64
	for i := range pages {
		defer s.openPage(s.rack.Nodes[i%(len(s.admins)-1)], &loaded)() // the last node gets lost
	}
	time.Sleep(2 * pagePoll)
	loaded.Store(0)
	rowInMillis("idle-cpu-with-pages", s.idleMinute().cpu/time.Duration(len(s.admins)))
	row("idle-page", "kB/s", loaded.Load(), pages*60*1000)
	during()
}

func (s *site) measureChanges() {
	ctx, c, vm := s.t.Context(), s.admins[0], s.vms[0]
	rowInMillis("change", simulated(func() { s.edit(c, vm) }))
	rowInMillis("snapshot", simulated(func() {
		s.await(c)(c.Snapshots().Take(ctx, vm, v1.NewSnapshot{Name: "timed", DisksOnly: true}))
	}))
	rowInMillis("check-migration", simulated(func() {
		s.await(c)(c.VMs().Migrate(ctx, vm, client.Any, v1.Move{To: s.rack.Nodes[1].Name, Check: true}))
	}))
	row("snapshot-room", "KiB", s.roomOfSnapshot(vm), 1<<10)
	log, state := s.written(1, func() { s.backUp(vm) })
	row("backup-stored", "KiB", state, 1<<10)
	row("backup-logged", "KiB", log, 1<<10)

	s.act(c, vm, v1.ActionStop)
	time.Sleep(5 * time.Second)
	rowInMillis("start", simulated(func() { s.act(c, vm, v1.ActionStart) }))
}

// TestMaxima measures the largest cluster. Its first node runs as many VMs as a node can, and the rest are copied records.
// The process's CPU time has no shares by node, so that of the full node is what its VMs add to the mean of the others.
func TestMaxima(t *testing.T) {
	needBenchmark(t)
	p := startProfiler(t)
	onSite(t, mostNodes, func(s *site) {
		s.addVMsOn(0, 1, snapshotsPerVM)
		time.Sleep(time.Minute)
		var without, with time.Duration
		p.profile("maxima-idle-without", func() { without = s.idleMinute().cpu })
		rowInMillis("maxima-idle-cpu-empty-node", without/mostNodes)

		p.profile("maxima-making", func() { s.addVMsOn(0, mostVMsOfANode-1, 0) })
		p.profile("maxima-copying", func() { s.copyRecords(mostVMs) })
		row("maxima-state", "MiB", s.stateBytes(), 1<<20)
		p.profile("maxima-idle", func() { with = s.idleMinute().cpu })
		rowInMillis("maxima-idle-cpu-full-node", without/mostNodes+with-without)

		c, vm := s.admins[0], s.vms[0]
		rowInMillis("maxima-change", simulated(func() { s.edit(c, vm) }))
		rowInMillis("maxima-snapshot", simulated(func() { s.snapshot(c, vm, "timed") }))
		s.powerOff()
	})
}

// TestDefining reports the median of several clusters, since single ratios differ by a tenth.
func TestDefining(t *testing.T) {
	needBenchmark(t)
	const clusters = 7
	p := startProfiler(t)
	var ratios []float64
	var each []time.Duration
	for i := range clusters {
		onSmallLUNs(t, 3, func(s *site) {
			few, many := s.defineFewAndMany(p)
			ratios = append(ratios, float64(many)/float64(few))
			each = append(each, many/1000)
			if i == 0 {
				time.Sleep(2 * time.Minute)
				p.profile("idle-1000", func() { rowInMillis("idle-cpu-1000", s.idleMinute().cpu) })
			}
		})
	}
	slices.Sort(ratios)
	slices.Sort(each)
	t.Logf("the ratios are %.2f", ratios)
	row("define-1000-against-100", "times", ratios[clusters/2], 1)
	rowInMillis("define-cpu", each[clusters/2])
}

// defineFewAndMany returns the CPU times of defining 100 VMs, and 1,000.
func (s *site) defineFewAndMany(p *profiler) (few, many time.Duration) {
	const rounds = 10 // so that both sizes take about as long, and see as many collections
	for round := range rounds {
		p.profile(fmt.Sprint("defining-100-", round), func() { few += s.define(100) })
		s.undefine(100)
	}
	p.profile("defining-1000", func() { many = s.define(1000) })
	return few / rounds, many
}
