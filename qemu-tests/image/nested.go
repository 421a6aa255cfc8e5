package main

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"time"

	"ringo/api/bundle"
	"ringo/hv"
	"ringo/nucleus"
)

// testInner is a small hypervisor for testNested. It runs its RAM disk as a PVH kernel, which must not end.
func testInner(*rand.Rand, int) error {
	h, err := host()
	if err != nil {
		return err
	}
	ended := make(chan hv.Reason, 1)
	c := hv.Config{Name: "inner", Memory: 16 << 20, VCPUs: 1, Kernel: nucleus.Bundle(), OnStop: func(_ *hv.VM, r hv.Reason) { ended <- r },
		DebugExit: true}
	vm, err := hv.New(h, c)
	if err != nil {
		return err
	}
	vm.Console().SetOutput(func(p []byte) { _, _ = os.Stdout.Write(p) })
	if err := vm.Start(); err != nil {
		return err
	}
	return fmt.Errorf("the inner guest has ended: %v", <-ended)
}

// nestedRun is a VM with a hypervisor, whose guest prints the rounds of tiny.Stamps.
type nestedRun struct {
	random *rand.Rand
	config hv.Config
	vm     *hv.VM
	pager  *compressor // vm's pager, if it has dynamic memory
	ended  chan hv.Reason

	mu  sync.Mutex
	out roundLog
}

// roundLog checks that a console has each round once and in order. It prints all other lines.
type roundLog struct {
	line  string // the line that is not yet complete
	round int
	err   error
}

func (l *roundLog) write(p []byte) {
	for piece := range bytes.Lines(p) {
		l.line += string(piece)
		if !strings.HasSuffix(l.line, "\n") {
			return
		}
		var round int
		if _, err := fmt.Sscanf(l.line, "round %d.", &round); err != nil {
			fmt.Print("  | ", l.line)
		} else {
			l.round++
			if round != l.round && l.err == nil {
				l.err = fmt.Errorf("round %d follows round %d", round, l.round-1)
			}
		}
		l.line = ""
	}
}

// testNested boots the bundle's VM. It then performs each step that the option
// steps names, at random moments of the inner guest.
func testNested(random *rand.Rand, rounds int) error {
	b, err := bundle.Parse(nucleus.Bundle())
	if err != nil {
		return err
	}
	if len(b.VMs) == 0 {
		return errors.New("the bundle has no VM")
	}
	d, n := b.VMs[0], &nestedRun{random: random, ended: make(chan hv.Reason, 4)}
	n.config = hv.Config{
		Name: d.Name, Machine: d.Machine, Memory: d.Memory, VCPUs: uint32(d.VCPUs), Nested: d.Nested, Cmdline: d.Cmdline,
		HideCPUID: d.CPUID.Hide, StandStill: true, OnStop: func(_ *hv.VM, r hv.Reason) { n.ended <- r },
	}
	n.config.HyperV = d.HyperV
	if d.Dynamic() {
		n.config.Pager = n.newPager
	}
	n.config.Kernel, _ = b.File(d.Kernel)
	n.config.Initrd, _ = b.File(d.Initrd)
	if n.vm, err = n.newVM(); err != nil {
		return err
	}
	defer func() { _ = n.vm.Close() }()
	if err := n.vm.Start(); err != nil {
		return err
	}
	if err := n.progress(time.Minute); err != nil {
		return err
	}
	if s := n.vm.Stats(); d.Nested && (s.ReflectedExits == 0 || s.ShadowFaults == 0) {
		return fmt.Errorf("%d reflected exits and %d shadow faults were counted", s.ReflectedExits, s.ShadowFaults)
	}
	for name := range strings.SplitSeq(options()["steps"], ",") {
		if err := n.repeat(name, rounds); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		fmt.Printf("  %s: ok at round %d\n", name, n.output().round)
	}
	return nil
}

func (n *nestedRun) repeat(name string, times int) error {
	step := nestedSteps[name]
	if step == nil {
		return errors.New("no such step")
	}
	for range times {
		if err := step(n); err != nil {
			return err
		}
		if err := n.progress(stallLimit); err != nil {
			return err
		}
	}
	return nil
}

func (n *nestedRun) newVM() (*hv.VM, error) {
	h, err := host()
	if err != nil {
		return nil, err
	}
	vm, err := hv.New(h, n.config)
	if err != nil {
		return nil, err
	}
	vm.Console().SetOutput(func(p []byte) {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.out.write(p)
	})
	return vm, nil
}

func (n *nestedRun) output() roundLog {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.out
}

// stallLimit is how long two rounds may take.
const stallLimit = 5 * time.Second

// progress waits until the inner guest has verified all its memory, and then for a random moment.
func (n *nestedRun) progress(limit time.Duration) error {
	for first, start := n.output().round, time.Now(); n.output().round < first+2; {
		select {
		case r := <-n.ended:
			return fmt.Errorf("the VM has ended: %v", r)
		case <-time.After(2 * time.Millisecond):
		}
		if time.Since(start) > limit {
			reports, err := n.vm.Inspect()
			return errors.Join(fmt.Errorf("the inner guest stalls after round %d: %v", n.output().round, reports), err)
		}
	}
	time.Sleep(n.upTo(3 * time.Millisecond))
	return n.output().err
}

func (n *nestedRun) upTo(d time.Duration) time.Duration {
	return time.Duration(n.random.Int64N(int64(d)))
}
