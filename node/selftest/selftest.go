package selftest

import (
	"context"
	"fmt"
	"io"
	"runtime"
	"runtime/debug"
	"time"

	"ringo/hv"
	"ringo/node"
	"ringo/node/drivervm"
)

// Machine is what is tested.
type Machine struct {
	Node       *node.Node // without a bundle
	HV         hv.Host
	DriverPack []byte // nil if the boot loader has passed none

	// Cores has each CPU that runs guests once. Confine makes guests run on some of them, or with nil on all.
	// GuestTicks is how long a CPU has run guests.
	Cores      []Cores
	Confine    func(cpus []int)
	GuestTicks func(cpu int) uint64
	// RTC reads the real-time clock, in seconds.
	RTC func() uint64

	// These checks need the nucleus or the drivers. Start judges what the boot has found.
	Start, Clocks, IOMMU, HardwareErrors func(*Findings)
}

// Cores are CPUs of the same kind.
type Cores struct {
	Kind string
	CPUs []int
}

type check struct {
	name  string
	limit time.Duration
	run   func(context.Context, *Findings)
}

const (
	// graceTime is how long a check may take to end after its limit.
	graceTime = 30 * time.Second
	// stackBytes limits the stacks that are reported for a check that hangs.
	stackBytes = 256 << 10
)

func (m *Machine) checks() []check {
	simple := func(name string, run func(*Findings)) check {
		return check{name, time.Minute, func(_ context.Context, f *Findings) { run(f) }}
	}
	withVMs := func(name string, limit time.Duration, run func(context.Context, *Findings)) check {
		if m.HV.Backend == nil {
			return simple(name, func(f *Findings) { f.Addf(Skipped, "VMs cannot run") })
		}
		return check{name, limit, run}
	}
	return []check{
		simple("start", m.Start),
		simple("clocks", func(f *Findings) {
			m.Clocks(f)
			m.checkRate(f)
		}),
		withVMs("conformance", 10*time.Minute, m.checkConformance),
		withVMs("timers", 2*time.Minute, m.checkTimers),
		withVMs("exits", 2*time.Minute, m.measureExits),
		withVMs("Linux guest", 4*time.Minute, m.checkLinux),
		{"driver VMs", drivervm.StartLimit, m.checkDriverVMs},
		{"disks", 4 * time.Minute, m.checkDisks},
		{"links", time.Minute, m.checkLinks},
		// These come last, since they judge what the others have caused.
		simple("IOMMU", m.IOMMU),
		simple("errors", func(f *Findings) {
			m.HardwareErrors(f)
			m.checkErrors(f)
		}),
	}
}

// Run runs all checks. It names each to progress before it begins, so the last line shows where a
// machine has stopped.
func Run(m *Machine, progress io.Writer) *Result {
	began, r := time.Now(), &Result{}
	for _, c := range m.checks() {
		fmt.Fprintf(progress, "self-test: %s ...\n", c.name)
		for _, f := range c.execute() {
			r.Findings = append(r.Findings, f)
			fmt.Fprint(progress, m.redact(f.line()))
		}
	}
	r.Took = time.Since(began)
	r.Summary, r.Details = m.redact(r.summary()), m.redact(r.details(m.Node.Log.Since(0)))
	return r
}

func (c check) execute() []Finding {
	ctx, cancel := context.WithTimeout(context.Background(), c.limit)
	defer cancel()
	f, done := &Findings{check: c.name}, make(chan struct{})
	go func() {
		defer close(done)
		defer func() {
			if p := recover(); p != nil {
				f.add(Failed, fmt.Sprint("the check has panicked: ", p), string(debug.Stack()))
			}
		}()
		c.run(ctx, f)
	}()
	select {
	case <-done:
		if ctx.Err() != nil && worst(f.list()) != Failed {
			f.Addf(Failed, "not finished after %v", c.limit)
		}
	case <-time.After(c.limit + graceTime):
		stacks := make([]byte, stackBytes)
		f.add(Failed, fmt.Sprintf("the check hangs after %v", c.limit), string(stacks[:runtime.Stack(stacks, true)]))
	}
	return f.list()
}
