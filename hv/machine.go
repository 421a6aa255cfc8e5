package hv

import (
	"errors"
	"fmt"

	"ringo/devices"
	"ringo/hv/emulate"
	"ringo/machine/output"
	"ringo/vcpu"
)

// builder assembles a board. Only newBoard creates one, so a board in use cannot be extended.
type builder struct{ *board }

// newBoard builds a machine: memory, vCPUs and devices, all in their state
// before power-on. On an error nothing is left behind. nested is as for policyAsSeen.
func newBoard(vm *VM, nested []string) (_ *board, err error) {
	b := builder{&board{vm: vm, gate: newGate(), output: output.New(), pio: devices.NewPortBus(), mmio: devices.NewMMIOBus()}}
	b.waker, b.tscHz = b.wake, vm.host.TSCHz
	b.stopTSC.Store(b.hostTSC())
	done := false
	defer func() {
		if !done {
			err = errors.Join(err, b.close())
		}
	}()
	b.clock = vm.host.newClock(b.timerPanicked)
	if b.policy, err = policyAsSeen(vm.host, vm.cfg, nested); err != nil {
		return nil, err
	}
	b.nested = b.policy.Nested()
	b.efer, b.cr4 = validEFER(b.policy), emulate.ValidCR4(b.policy)
	if err = b.addMemory(); err != nil {
		return nil, err
	}
	if err = b.addCPUs(); err != nil {
		return nil, err
	}
	if err = b.addDevices(); err != nil {
		return nil, err
	}
	b.space.Reclaimer().Hold(false)
	b.stopCollapser = b.startCollapser()
	done = true
	return b.board, nil
}

// addMemory lays out the RAM. Frames are allocated on first access.
func (b builder) addMemory() (err error) {
	host := b.vm.host
	if b.layout, err = b.vm.cfg.layout(b.policy); err != nil {
		return err
	}
	if b.stage2, err = host.Backend.NewStage2(host.Frames); err != nil {
		return fmt.Errorf("stage-2 tables: %w", err)
	}
	return b.newSpace()
}

// addCPUs makes the vCPUs with their local APICs.
func (b builder) addCPUs() (err error) {
	if b.backVM, err = b.vm.host.Backend.NewVM(b.stage2); err != nil {
		return fmt.Errorf("backend: %w", err)
	}
	b.backVM.Area().TSCPerSec, b.backVM.Area().CR4 = b.vm.host.TSCHz, b.cr4
	b.backVM.Area().Cores = b.vm.cfg.Cores
	if err := b.actForeign(); err != nil {
		return err
	}
	if err := b.enableNesting(); err != nil {
		return err
	}
	for id := range b.vm.cfg.possibleVCPUs() {
		c, err := newCPU(b.board, id)
		if err != nil {
			return err
		}
		b.cpus = append(b.cpus, c)
		if err := c.fillCPUID(); err != nil {
			return err
		}
		b.all = append(b.all, c.lapic)
	}
	return nil
}

// actForeign prepares the backend for a guest that expects the other vendor's
// processor.
func (b builder) actForeign() error {
	if !b.policy.Foreign() {
		return nil
	}
	f, ok := b.backVM.(vcpu.Foreign)
	if !ok {
		return fmt.Errorf("%w: VM %s shows another vendor's processor, which the backend %s cannot carry",
			ErrConfig, b.vm.Name(), b.vm.host.Backend.Name())
	}
	f.ActForeign()
	return nil
}

// wake makes a vCPU process the interrupts posted in its Area. Device models and the APIC code call
// it from any goroutine.
func (b *board) wake(a *vcpu.Area) { b.cpus[a.ID].notify() }
