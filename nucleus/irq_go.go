package nucleus

import (
	"fmt"
	"os"
	"syscall"
	"time"
)

// Interrupt is a device interrupt that a driver waits for.
type Interrupt struct {
	f   *os.File
	irq uintptr // CPU and vector
	pin bool    // it comes by a pin of an I/O APIC
	buf [8]byte

	limited uint32 // of its binding, at the last call of Limited
}

// ISAInterrupt connects ISA interrupt irq, 0 to 15.
func ISAInterrupt(irq int) (*Interrupt, error) {
	return newPin(fmt.Sprintf("ISA interrupt %d", irq), irq, 0)
}

// PCILine connects the interrupt line of PCI devices that the firmware has routed
// to ISA interrupt irq. There is one Interrupt for all devices on the line.
func PCILine(irq int) (*Interrupt, error) {
	return newPin(fmt.Sprintf("PCI interrupt line %d", irq), irq, 1)
}

// MSI connects a message-signalled interrupt, which a device sends by writing
// Message. It comes to the given CPU, or where there are fewest if cpu is -1.
func MSI(cpu int) (*Interrupt, error) {
	return newInterrupt("message-signalled interrupt", callBindMSI, uintptr(cpu), 0)
}

// newInterrupt binds a new counter by one of the nucleus's calls.
func newInterrupt(name string, call, which, pci uintptr) (*Interrupt, error) {
	f, fd, err := newEvent(name)
	if err != nil {
		return nil, err
	}
	irq, _, e := syscall.RawSyscall(call, which, fd, pci)
	if e != 0 {
		f.Close()
		return nil, fmt.Errorf("%s: %s: %w", name, whyUnbound(e), e)
	}
	return &Interrupt{f: f, irq: irq, pin: call == callBindISA}, nil
}

func whyUnbound(e syscall.Errno) string {
	switch e {
	case syscall.ENODEV:
		return "no I/O APIC has a pin for it"
	case syscall.ENOSPC:
		return "no vector is free"
	case syscall.EBUSY:
		return "another driver has it"
	}
	return "it cannot be connected"
}

// Message is the address and the value by which a device sends the interrupt (SDM
// volume 3A, section "Message Signalled Interrupts"): edge-triggered, to one CPU.
func (i *Interrupt) Message() (addr uint64, data uint32) {
	return 0xfee00000 | uint64(cpus[i.irq>>8].apicID)<<12, uint32(i.irq & 0xff)
}

// CPU is the number of the CPU that gets the interrupt.
func (i *Interrupt) CPU() int { return int(i.irq >> 8) }

// SetAssigned says that a VM controls the device, whose interrupts then have a lower limit.
func (i *Interrupt) SetAssigned() {
	if b := bindingOf(uint64(i.irq)); b != nil {
		b.assigned = true
	}
}

// Limited returns for how long the interrupt has kept its CPU at the rate limit since the last call.
func (i *Interrupt) Limited() time.Duration {
	before := i.limited
	if b := bindingOf(uint64(i.irq)); b != nil {
		i.limited = b.limited
	}
	return time.Duration(i.limited-before) * time.Microsecond
}

// Wait returns after the interrupt has come at least once since the last Wait.
func (i *Interrupt) Wait() error {
	_, err := i.f.Read(i.buf[:])
	return err
}

// Done lets a level-triggered interrupt come again.
func (i *Interrupt) Done() {
	if i.pin {
		syscall.RawSyscall(callUnmaskIRQ, i.irq, 0, 0)
	}
}

// Close frees the vector and ends a Wait under way. The driver has silenced the device before.
func (i *Interrupt) Close() error {
	syscall.RawSyscall(callFreeIRQ, i.irq, 0, 0)
	return i.f.Close()
}
