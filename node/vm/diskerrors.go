package vm

import (
	"errors"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/devices/diskerror"
	"ringo/node/log"
	"ringo/storage/block"
)

// logInterval is the least time between two entries of the log about one kind of failure of one disk.
const logInterval = time.Minute

// DiskErrors counts the failures of a disk's requests since the VM's last start.
type DiskErrors struct {
	Failed  uint64 // requests for which the guest got an error
	Retried uint64 // failed tries of requests that were held
	Last    error  // of either kind
}

// errorRecord follows the failures of one disk during one run. The disk's device calls it, on any thread.
type errorRecord struct {
	vm    *VM
	place int

	unflushed atomic.Bool // see diskerror.Policy

	mu     sync.Mutex
	counts DiskErrors
	held   failure // zero once a held request has succeeded
	failed failure

	waitLogged, failureLogged time.Time
	owesEnd                   bool // the log has the beginning of a wait, and not its end
}

type failure struct {
	at  time.Time
	why error
}

// within returns the cause of a failure that is at most so old, and otherwise nil.
func (f failure) within(age time.Duration) error {
	if time.Since(f.at) > age {
		return nil
	}
	return f.why
}

// policy returns the policy for the disk's device.
func (r *errorRecord) policy(onError bundle.ErrorPolicy) diskerror.Policy {
	return diskerror.Policy{
		Hold:       onError == bundle.ErrorHold,
		HoldIfFull: onError == bundle.ErrorDefault,
		OnHold:     r.onHold,
		OnRelease:  r.onRelease,
		OnReport:   r.onReport,
		Unflushed:  &r.unflushed,
	}
}

func (r *errorRecord) onHold(why error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	continues := r.owesEnd && r.held.within(diskerror.MaxSilence) != nil
	r.counts.Retried++
	r.counts.Last = why
	r.held = failure{now, why}
	if continues || now.Sub(r.waitLogged) < logInterval {
		return
	}
	r.waitLogged, r.owesEnd = now, true
	r.vm.log.Logf(log.LevelWarn, "VM %s: %s", r.vm.Name(), r.describeWait(why))
}

func (r *errorRecord) onRelease() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.held = failure{}
	if r.owesEnd {
		r.owesEnd = false
		r.vm.log.Logf(log.LevelInfo, "VM %s: no longer waits for its disk %s", r.vm.Name(), r.diskName())
	}
}

func (r *errorRecord) onReport(why error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	r.counts.Failed++
	r.counts.Last = why
	r.failed = failure{now, why}
	if now.Sub(r.failureLogged) < logInterval {
		return
	}
	r.failureLogged = now
	r.vm.log.Logf(log.LevelWarn, "VM %s: the guest got an error from its disk %s (%d since its start): %v", r.vm.Name(), r.diskName(), r.counts.Failed, why)
}

// diskName looks the disk up each time, because a move changes its source.
func (r *errorRecord) diskName() string {
	d := r.vm.Definition()
	for i := range d.Disks {
		if d.DiskPlace(i) == r.place {
			return d.Disks[i].Source()
		}
	}
	return "in place " + strconv.Itoa(r.place)
}

func (r *errorRecord) describeWait(why error) string {
	return advice.Sprintf("waits for its disk %s: %v", r.diskName(), why)
}

// diskState is what an errorRecord knows at one time.
type diskState struct {
	DiskErrors
	waitsFor  error // why a request is held now, or nil
	failsWith error // why the guest has lately got an error, or nil
}

func (r *errorRecord) state() diskState {
	r.mu.Lock()
	defer r.mu.Unlock()
	return diskState{r.counts, r.held.within(diskerror.MaxSilence), r.failed.within(logInterval)}
}

// errorRecords returns a record for each disk of the definition. It is empty for a disk that the last start lacked.
func (s *Backends) errorRecords(d *bundle.VM) []*errorRecord {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := make([]*errorRecord, len(d.Disks))
	for i := range all {
		if all[i] = s.errors[d.DiskPlace(i)]; all[i] == nil {
			all[i] = &errorRecord{}
		}
	}
	return all
}

// DiskErrors counts the failures of each disk of the definition.
func (s *Backends) DiskErrors() (all []DiskErrors) {
	for _, r := range s.errorRecords(s.vm.Definition()) {
		all = append(all, r.state().DiskErrors)
	}
	return all
}

// heldRequest says which disk has a held request, and why; empty if none has.
func (s *Backends) heldRequest() string {
	for _, r := range s.errorRecords(s.vm.Definition()) {
		if why := r.state().waitsFor; why != nil {
			return r.describeWait(why)
		}
	}
	return ""
}

// FullDisk is a disk whose requests lack space.
type FullDisk struct {
	bundle.Disk
	Waits bool // else the guest gets errors
}

// FullDisks lists the disks of a powered-on VM whose requests lack space.
func (s *Backends) FullDisks() (all []FullDisk) {
	if !IsOn(s.vm.machine().State()) {
		return nil
	}
	d := s.vm.Definition()
	for i, r := range s.errorRecords(d) {
		state := r.state()
		waits := errors.Is(state.waitsFor, block.ErrNoSpace)
		if waits || errors.Is(state.failsWith, block.ErrNoSpace) {
			all = append(all, FullDisk{d.Disks[i], waits})
		}
	}
	return all
}

// timesOut reports whether the guest's driver of a disk gives up a request that takes long. Only Linux's virtio
// driver is known to wait without a limit.
func timesOut(v *bundle.VM, d *bundle.Disk) bool {
	return d.Bus != "" && d.Bus != bundle.BusVirtio || v.OS == bundle.OSWindows
}
