package vm

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"ringo/api/bundle"
	"ringo/node/log"
)

var (
	errConsent  = errors.New("the guest has not released it yet")
	errOutdated = errors.New("the definition has changed meanwhile")
)

// Hotplug runs a goroutine that applies the disks, NICs and vCPUs of the next definition to a
// running VM, after each change, job and eject. Opening a backend may take long, so it does not hold
// the config store's lock meanwhile.
type Hotplug struct {
	vm *VM

	mu             sync.Mutex
	running, again bool
	waits          map[int]error // why a step was not taken, by its slot
}

// start triggers the goroutine. It never blocks.
func (h *Hotplug) start() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.again = true
	if !h.running {
		h.running = true
		go h.run()
	}
}

func (h *Hotplug) run() {
	v := h.vm
	defer v.notify()
	h.mu.Lock()
	defer h.mu.Unlock()
	for h.again {
		h.again = false
		told := h.waits
		h.mu.Unlock()
		waits := map[int]error{}
		_ = v.guard(func() error { // it logs a panic
			h.unplugAll(waits)
			h.plugAll(waits)
			return nil
		})
		outdated := len(waits)
		maps.DeleteFunc(waits, func(_ int, why error) bool { return why == errOutdated })
		for slot, why := range waits {
			if why != errConsent && (told[slot] == nil || told[slot].Error() != why.Error()) {
				v.log.Logf(log.LevelWarn, "VM %s: a change of its definition waits: %v", v.Name(), why)
			}
		}
		h.mu.Lock()
		h.waits, h.again = waits, h.again || len(waits) < outdated
	}
	h.running = false
}

// plannedStep is a step between two instances.
type plannedStep struct {
	step
	last, next *instance
}

// nextSteps lists the removals or the other steps that are due now.
func (h *Hotplug) nextSteps(removals bool) (all []plannedStep) {
	next, last := h.vm.instances.next.Load(), h.vm.instances.current.Load()
	if next == nil || !IsOn(last.machine.State()) {
		return nil
	}
	for _, s := range stepsTo(last, next) {
		if s.removes == removals {
			all = append(all, plannedStep{s, last, next})
		}
	}
	return all
}

// unplugAll asks the guest to eject the devices that are to be removed, and removes those that it
// has released.
func (h *Hotplug) unplugAll(waits map[int]error) {
	v := h.vm
	if !v.Definition().HasChipset() || !IsOn(v.machine().State()) {
		return
	}
	var wanted, ejected []int
	for _, s := range h.nextSteps(true) {
		if _, err := h.result(s); err != nil {
			waits[s.slot] = err
		} else {
			wanted = append(wanted, s.slot)
		}
	}
	err := v.operate(func() (err error) {
		if err = errBusy(v, v.state().job); err == nil {
			ejected, err = v.machine().RequestEjects(wanted)
		}
		return err
	})
	for _, slot := range wanted {
		waits[slot] = err
		if err == nil {
			waits[slot] = errConsent
		}
	}
	h.takeSteps(true, waits, func(slot int) bool { return slices.Contains(ejected, slot) })
}

func (h *Hotplug) plugAll(waits map[int]error) {
	h.takeSteps(false, waits, func(int) bool { return true })
}

// takeSteps attempts the step of each ready slot once. Each starts from the result of the previous one.
func (h *Hotplug) takeSteps(removals bool, waits map[int]error, ready func(slot int) bool) {
	for tried := map[int]bool{}; ; {
		all := h.nextSteps(removals)
		i := slices.IndexFunc(all, func(s plannedStep) bool { return ready(s.slot) && !tried[s.slot] })
		if i < 0 {
			return
		}
		s := all[i]
		tried[s.slot] = true
		if waits[s.slot] = h.take(s); waits[s.slot] == nil {
			delete(waits, s.slot)
		}
	}
}

// result returns the instance after a step. Its definition is parsed from its text, since a snapshot
// or a live migration rebuilds the machine from that text.
func (h *Hotplug) result(s plannedStep) (*instance, error) {
	tx := h.vm.manager.env.Config.Lock()
	defer tx.Unlock()
	now := *s.last
	var err error
	if now.text, err = s.text(); err != nil {
		return nil, err
	}
	_, d, err := tx.ParseVM(h.vm.Name(), now.text)
	if err != nil {
		return nil, err
	}
	now.def, now.overhead = new(*d), overheadOf(d)
	return &now, nil
}

// take admits the result of a step and applies it. After an error nothing has changed.
func (h *Hotplug) take(s plannedStep) error {
	v := h.vm
	now, err := h.result(s)
	if err != nil {
		return err
	}
	env, last := &v.manager.env, s.last
	var failed error
	err = v.operate(func() error {
		if v.instances.current.Load() != last || v.instances.next.Load() != s.next || !IsOn(last.machine.State()) {
			failed = errOutdated
			return nil
		}
		more := now.overhead - min(now.overhead, last.overhead)
		if v.state().deleted {
			return errDeleted(v)
		}
		if err := errBusy(v, v.state().job); err != nil {
			return err
		}
		if !s.tunes {
			if err := v.dropSecondaries(); err != nil {
				return err
			}
		}
		if more > 0 {
			if err := env.Memory.Reserve(0, more, v.heap); err != nil {
				return refusal(s.next.def, err)
			}
		}
		if err := s.apply(v, now.def); err != nil {
			env.Memory.Release(0, more, v.heap)
			env.Storage.FreeRAMDisks(now.def) // only a new one belongs to it yet
			return err
		}
		env.Memory.Release(0, last.overhead+more-now.overhead, v.heap)
		env.Storage.MoveRAMDisks(last.def, now.def)
		now.budget.SetLimit(now.overhead)
		v.instances.amend(now)
		if s.about != "" {
			v.log.Logf(log.LevelInfo, "VM %s: %s", v.Name(), s.about)
		}
		return nil
	})
	if failed != nil {
		return failed
	}
	return err
}

// Problem returns why the device in a bundle.Place, or CPUSlot, does not match the next definition yet;
// nil if the change needs a restart.
func (h *Hotplug) Problem(slot int) error {
	if !IsOn(h.vm.machine().State()) {
		return nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if d := h.vm.Definition(); h.waits[slot] == nil && slot >= bundle.FirstDiskSlot && !d.HasChipset() {
		return fmt.Errorf("it applies at the next start, since the machine %s has no hot-plug", d.Machine)
	}
	if why := h.waits[slot]; why != nil || !h.running {
		return why
	}
	if slices.ContainsFunc(append(h.nextSteps(true), h.nextSteps(false)...), func(s plannedStep) bool { return s.slot == slot }) {
		return errors.New("it is being applied")
	}
	return nil
}

// Timeouts of AwaitHotplug: for backends to open, and for guests to release devices.
const (
	plugTime    = 10 * time.Second
	consentTime = 3 * time.Second
)

// AwaitHotplug waits a few seconds for the hot-plug of the given VMs, so that the response to a
// change shows its result.
func (m *Manager) AwaitHotplug(ctx context.Context, vms ...*VM) {
	ctx, cancel := context.WithTimeout(ctx, plugTime)
	defer cancel()
	w := m.Watch()
	defer w.Close()
	patience := time.After(consentTime)
	busy := func(v *VM) bool {
		if _, why := v.memory.Added(); why != nil && patience != nil && v.machine().Memory().CanHotAdd {
			return true
		}
		h := &v.hotplug
		h.mu.Lock()
		defer h.mu.Unlock()
		return h.running || patience != nil && v.Next() != nil && slices.Contains(slices.Collect(maps.Values(h.waits)), errConsent)
	}
	for slices.ContainsFunc(vms, busy) {
		select {
		case <-w.C:
		case <-patience:
			patience = nil
		case <-ctx.Done():
			return
		}
	}
}
