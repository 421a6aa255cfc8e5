package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringo/hv"
	"ringo/vcpu"
)

// bootLimit is how long a boot may take. One takes some seconds where the machine is
// free; one that stands still never ends.
const bootLimit = 5 * time.Minute

// testBoots boots the kernel of the bundle rounds times, several VMs at once, until its
// first process turns the VM off. One that does not come there is reported with the
// registers of its vCPUs. Options: vcpus=2 of each VM, vms=3 at once, and until=activated:
// a boot ends when its VM has printed that, here as soon as its vCPUs are up.
func testBoots(_ *rand.Rand, rounds int) error {
	h, err := host()
	if err != nil {
		return err
	}
	var t traveller
	if err := t.loadLinux(); err != nil {
		return err
	}
	opt := options()
	t.config.Memory, t.config.VCPUs = 96<<20, uint32(number(opt["vcpus"], 2))
	var left atomic.Int64
	left.Store(int64(rounds))
	var mu sync.Mutex
	var took []time.Duration
	var failed []error
	var sum hv.Stats
	start := time.Now()
	var all sync.WaitGroup
	for i := range number(opt["vms"], 3) {
		all.Go(func() {
			for left.Add(-1) >= 0 {
				c := t.config
				c.Name = fmt.Sprint("boot", i)
				d, s, err := boot(h, c, opt["until"])
				mu.Lock()
				sum.GuestTicks, sum.HostTicks = sum.GuestTicks+s.GuestTicks, sum.HostTicks+s.HostTicks
				for k, n := range s.Exits {
					sum.Exits[k] += n
				}
				took, failed = append(took, d), append(failed, err)
				if len(took)%10 == 0 {
					fmt.Printf("  %d boots\n", len(took))
				}
				mu.Unlock()
			}
		})
	}
	all.Wait()
	slices.Sort(took)
	fmt.Printf("  %d boots with %d vCPUs in %v: median %v, longest %v\n",
		len(took), t.config.VCPUs, time.Since(start), took[len(took)/2], took[len(took)-1])
	perBoot := func(ticks uint64) time.Duration {
		return time.Duration(float64(ticks) / float64(h.TSCHz) / float64(len(took)) * float64(time.Second))
	}
	fmt.Printf("  for each, in the guest %v, in the host %v, %d exits\n", perBoot(sum.GuestTicks), perBoot(sum.HostTicks), sum.Total()/uint64(len(took)))
	for k, n := range sum.Exits {
		if each := n / uint64(len(took)); each > 0 {
			fmt.Printf("    %v: %d\n", vcpu.Kind(k), each)
		}
	}
	return errors.Join(failed...)
}

// boot runs a VM until it turns itself off, or has printed until if that is not empty.
func boot(h *hv.Host, c hv.Config, until string) (took time.Duration, s hv.Stats, err error) {
	ended := make(chan hv.Reason, 1)
	c.OnStop = func(_ *hv.VM, r hv.Reason) { ended <- r }
	vm, err := hv.New(h, c)
	if err != nil {
		return 0, s, err
	}
	defer vm.Close()
	var mu sync.Mutex
	var printed []byte
	far := make(chan struct{})
	come := sync.OnceFunc(func() { close(far) })
	vm.Console().SetOutput(func(p []byte) {
		mu.Lock()
		defer mu.Unlock()
		printed = append(printed, p...)
		if until != "" && bytes.Contains(printed, []byte(until)) {
			come()
		}
	})
	start := time.Now()
	if err := vm.Start(); err != nil {
		return 0, s, err
	}
	select {
	case r := <-ended:
		if r.Cause == hv.CausePowerOff {
			return time.Since(start), vm.Stats(), nil
		}
		err = fmt.Errorf("VM %s: %v", c.Name, r)
	case <-far:
		return time.Since(start), vm.Stats(), nil
	case <-time.After(bootLimit):
		err = fmt.Errorf("VM %s stands still", c.Name)
		inspect(vm)
	}
	mu.Lock()
	defer mu.Unlock()
	fmt.Printf("%v; its last output:\n%s\n", err, printed[max(0, len(printed)-2000):])
	return time.Since(start), vm.Stats(), err
}

// inspect prints where the vCPUs of a VM are, twice.
func inspect(vm *hv.VM) {
	for range 2 {
		if err := vm.Pause(context.Background()); err != nil {
			fmt.Println(err)
			return
		}
		reports, err := vm.Inspect()
		for _, r := range reports {
			fmt.Print(r)
		}
		fmt.Println(vm.Stats(), err, vm.Resume())
		time.Sleep(time.Second)
	}
}
