package snapshot

import (
	"slices"
	"sync"
)

// jobs counts the operations on the snapshots of each VM, which the clean-up leaves alone: halfway through,
// they look like what a failure leaves behind.
type jobs struct {
	mu       sync.Mutex // protects the fields below
	open     map[string]int
	cleaning map[string]chan struct{} // the VMs on which the clean-up works; closed when it is done
}

// lockUnlessCleaning takes mu as soon as the clean-up works on none of some VMs.
func (j *jobs) lockUnlessCleaning(vms ...string) {
	for {
		j.mu.Lock()
		if j.open == nil {
			j.open, j.cleaning = map[string]int{}, map[string]chan struct{}{}
		}
		i := slices.IndexFunc(vms, func(vm string) bool { return j.cleaning[vm] != nil })
		if i < 0 {
			return
		}
		done := j.cleaning[vms[i]]
		j.mu.Unlock()
		<-done
	}
}

func (j *jobs) begin(vms ...string) (end func()) {
	count := func(n int) {
		j.lockUnlessCleaning(vms...)
		defer j.mu.Unlock()
		for _, vm := range vms {
			j.open[vm] += n
			if j.open[vm] == 0 {
				delete(j.open, vm)
			}
		}
	}
	count(1)
	return func() { count(-1) }
}

// ifIdle calls f unless a VM has an operation. None of that VM begins meanwhile.
func (j *jobs) ifIdle(vm string, f func()) {
	j.lockUnlessCleaning(vm)
	if j.open[vm] > 0 {
		j.mu.Unlock()
		return
	}
	done := make(chan struct{})
	j.cleaning[vm] = done
	j.mu.Unlock()
	defer func() {
		j.mu.Lock()
		defer j.mu.Unlock()
		delete(j.cleaning, vm)
		close(done)
	}()
	f()
}

// isBusy reports whether a VM has an operation.
func (j *jobs) isBusy(vm string) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.open[vm] > 0
}
