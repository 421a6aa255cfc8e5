package live

import (
	"errors"
	"fmt"
	"io"
	"time"

	"ringo/memory"
	"ringo/node/errdefs"
	"ringo/node/vm"
	"ringo/storage/clusterpool"
)

const (
	// poolTime is how long a kept VM waits for its pool to open. All VMs wait with it.
	poolTime  = 10 * time.Second
	poolRetry = 5 * time.Millisecond
)

// Result says what has become of the VMs in a live restart.
type Result struct {
	// Kept counts the VMs that have continued, and Pause is the longest time for which one has stood still.
	Kept  int
	Pause time.Duration
	// Lost has an error for each VM that boots instead.
	Lost []error
	// FellBack says that the image of a live update has failed, and that the earlier one runs again.
	FellBack bool
}

// arrival is one VM that the last start has handed over.
type arrival struct {
	*vm.Incoming // nil until the VM is built
	*description
	keeper memory.Keeper
}

func (a *arrival) chunk(c *memory.ChunkFrames) error { return a.Adopt(a.keeper, c) }

// Resume lets the VMs continue that the last start has handed over, and frees what else that has held. It comes before any
// other use of the VMs and their disks. It returns nil unless this is a live start.
//
// No VM runs before all are restored. So an image that refuses one can leave all of them to the image that it came from.
func (e *Env) Resume() *Result {
	handover := e.Machine.HandedOver()
	if handover.Records == 0 {
		return nil
	}
	defer e.Machine.Release()
	e.VMs.StartOnlyThoseThatRan()
	entries, unreadable := readEntries(e.open(link(handover.Records)))
	all, errs := make([]arrival, len(entries)), make([]error, len(entries))
	refused := e.inParallel(len(entries), func(i int) error {
		errs[i] = errdefs.ErrInternal // which stays after a panic
		errs[i] = e.restore(&all[i], entries[i])
		return errs[i]
	})
	if err := errors.Join(unreadable, refused); err != nil && handover.CanFallBack {
		e.Log.Errorf("this image cannot take the VMs over: %v", err)
		e.Machine.FallBack()
	}
	e.Machine.Spend()

	result := &Result{FellBack: handover.FellBack}
	if unreadable != nil {
		result.Lost = append(result.Lost, fmt.Errorf("the list of VMs: %w", unreadable))
	}
	for i := range all {
		if err := e.activate(&all[i], errs[i], result); err != nil {
			result.Lost = append(result.Lost, fmt.Errorf("VM %s: %w", entries[i].vm, err))
		}
	}
	return result
}

func (e *Env) open(l link) io.Reader {
	return &chainReader{frames: e.Frames, keeper: e.Machine, next: l, seen: map[link]bool{}}
}

// restore builds a VM from its record, and leaves it paused. It neither writes nor frees a kept frame, even after an error.
func (e *Env) restore(a *arrival, x entry) error {
	d, rest, err := readDescription(e.open(x.record))
	if err != nil {
		return err
	}
	a.description, a.keeper = d, e.Machine
	v, err := e.VMs.Find(x.vm)
	if err != nil {
		return err
	}
	if string(v.ID()) != d.id {
		return errors.New("the settings have another VM of that name")
	}
	for end := time.Now().Add(poolTime); ; time.Sleep(poolRetry) {
		a.Incoming, err = v.ReceiveKept(d.definition, d.cpu, d.nested)
		if !errors.Is(err, clusterpool.ErrUnavailable) || time.Now().After(end) {
			break
		}
	}
	if err != nil {
		return err
	}
	if err := a.BeginAdoption(d.stoppedAt); err != nil {
		return err
	}
	state, err := readContent(rest, a)
	if err != nil {
		return err
	}
	a.ContinueUptime(d.bootedAt)
	return errors.Join(a.ExpectAddresses(d.addresses), a.State(state))
}

// activate lets a VM continue, unless its restore has failed. Such a VM is off afterwards.
func (e *Env) activate(a *arrival, err error, result *Result) error {
	if err == nil {
		err = a.Continue(a.running)
	}
	if err != nil && a.Incoming != nil {
		err = errors.Join(err, a.Cancel())
		a.End()
	}
	if err != nil {
		return err
	}
	result.Kept++
	if a.running {
		seconds := float64(e.TSC()-a.stoppedAt) / float64(e.TSCHz)
		result.Pause = max(result.Pause, time.Duration(seconds*float64(time.Second)))
	}
	return nil
}
