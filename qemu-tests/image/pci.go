package main

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"ringo/drivers/dma"
	"ringo/drivers/pci"
)

// Registers of QEMU's device for lessons (docs/specs/edu.txt of QEMU).
const (
	eduLive      = 0x04 // reads as the complement of what was written
	eduStatus    = 0x24 // of interrupts
	eduRaise     = 0x60
	eduAck       = 0x64
	eduFrom      = 0x80
	eduTo        = 0x88
	eduCount     = 0x90
	eduCommand   = 0x98
	eduBuffer    = 0x40000 // of 4 KiB, the last byte of which QEMU 7.2 refuses
	eduBytes     = 2048
	eduReach     = 1 << 28 // it knows addresses of 28 bits
	eduStart     = 1 << 0
	eduToMemory  = 1 << 1
	eduInterrupt = 1 << 2 // when the transfer is over
)

// testPCI finds a device that can do little, but all that a driver needs:
// registers, interrupts and DMA.
func testPCI(r *rand.Rand, rounds int) error {
	n := 0
	err := pci.Start(devices(), []pci.Driver{{Name: "edu", Match: isEdu, Start: func(d *pci.Device) error {
		n++
		return testEdu(d, r, rounds)
	}}})
	if err == nil && n == 0 {
		return errors.New("the machine has no edu device")
	}
	return err
}

// testRemap reads a register of one device while another CPU sizes the BAR of a second one, which changes
// QEMU's memory map (nucleus/tcg_remap.go).
func testRemap(_ *rand.Rand, rounds int) error {
	edus := slices.DeleteFunc(slices.Clone(devices()), func(d *pci.Device) bool { return !isEdu(d) })
	if len(edus) != 2 {
		return fmt.Errorf("the machine has %d edu devices, not 2", len(edus))
	}
	// QEMU numbers its regions by address, so the higher device's region is the
	// one that gets a new number.
	slices.SortFunc(edus, func(a, b *pci.Device) int { return slices.Compare(a.MemoryAddresses(), b.MemoryAddresses()) })
	regs, err := edus[1].Registers(0)
	if err != nil {
		return err
	}
	regs.Store32(eduLive, 0x1234)
	sized := make(chan error, 1)
	go func() {
		var err error
		for i := 0; i < 500*rounds && err == nil; i++ {
			_, err = edus[0].BAR(0)
		}
		sized <- err
	}()
	for len(sized) == 0 {
		if v := regs.Load32(eduLive); v != ^uint32(0x1234) {
			return fmt.Errorf("register 4 is %#x", v)
		}
	}
	return <-sized
}

var isEdu = pci.ByID(0x1234, 0x11e8)

func testEdu(d *pci.Device, r *rand.Rand, rounds int) error {
	regs, err := d.Registers(0)
	if err != nil {
		return err
	}
	d.Enable()
	regs.Store32(eduLive, 0x1234)
	if v := regs.Load32(eduLive); v != ^uint32(0x1234) {
		return fmt.Errorf("register 4 is %#x", v)
	}
	irqs, err := d.Interrupts(4)
	if err != nil {
		return err
	}
	defer d.CloseInterrupts()
	defer d.Disable()
	for i := range uint32(100 * rounds) {
		regs.Store32(eduRaise, i+1)
		if err := eduWait(irqs[0], regs, i+1); err != nil {
			return err
		}
	}
	if err := eduCopy(d, irqs[0], regs, r); err != nil {
		return err
	}
	if err := eduStray(d, irqs[0], regs); err != nil {
		return err
	}
	if _, flood := options()["flood"]; flood {
		return eduFlood(irqs[0].(pci.Message), regs)
	}
	return nil
}

// eduFlood makes the device interrupt as fast as it can. It needs a single CPU
// whose clock counts instructions.
func eduFlood(irq pci.Message, regs pci.Registers) error {
	const length, cost = 30 * time.Millisecond, 20 * time.Microsecond
	irq.SetAssigned()
	irq.Limited()
	sent := 0
	for began := time.Now(); time.Since(began) < length; sent++ {
		regs.Store32(eduRaise, 1)
	}
	limited := irq.Limited()
	fmt.Printf("flood: %d interrupts sent in %v, %d taken at the limit\n", sent, length, limited/cost)
	if limited < length/2 || limited > 2*length {
		return fmt.Errorf("a flood of %v was charged %v", length, limited)
	}
	for i := range uint32(100) { // no interrupt may be lost during a pause
		regs.Store32(eduAck, ^uint32(0))
		regs.Store32(eduRaise, i+1)
		if err := eduWait(irq, regs, i+1); err != nil {
			return err
		}
	}
	return nil
}

// eduWait waits for an interrupt, and for what it is about.
func eduWait(irq pci.Interrupt, regs pci.Registers, want uint32) error {
	late := time.AfterFunc(20*time.Second, func() { _ = irq.Close() })
	defer late.Stop()
	if err := irq.Wait(); err != nil {
		return fmt.Errorf("no interrupt within 20 s: %w", err)
	}
	if v := regs.Load32(eduStatus); v != want {
		return fmt.Errorf("interrupt for %#x, want %#x", v, want)
	}
	regs.Store32(eduAck, want)
	irq.Done()
	return nil
}

func eduTransfer(irq pci.Interrupt, regs pci.Registers, src, dst uint64, command uint32) error {
	regs.Store64(eduFrom, src)
	regs.Store64(eduTo, dst)
	regs.Store64(eduCount, eduBytes)
	regs.Store32(eduCommand, eduStart|eduInterrupt|command)
	return eduWait(irq, regs, 0x100)
}

// eduCopy has the device take memory in, and give it back elsewhere.
func eduCopy(d *pci.Device, irq pci.Interrupt, regs pci.Registers, r *rand.Rand) error {
	b, err := d.DMA().Alloc(2*eduBytes, eduReach)
	if err != nil {
		return err
	}
	defer d.DMA().Free(b)
	from, to := b.Bytes[:eduBytes], b.Bytes[eduBytes:]
	for i := range from {
		from[i] = byte(r.Uint32())
	}
	if err := eduTransfer(irq, regs, b.Addr, eduBuffer, 0); err != nil {
		return err
	}
	if err := eduTransfer(irq, regs, eduBuffer, b.Addr+eduBytes, eduToMemory); err != nil {
		return err
	}
	if !bytes.Equal(from, to) {
		return errors.New("DMA there and back changed the bytes")
	}
	return nil
}

// eduStray has the device write to memory, and read some, that is not its own. Only an
// IOMMU stops that.
func eduStray(d *pci.Device, irq pci.Interrupt, regs pci.Registers) error {
	if d.DMA() == dma.Host {
		return nil
	}
	b, err := dma.Host.Alloc(4096, eduReach)
	if err != nil {
		return err
	}
	defer dma.Host.Free(b)
	for i := range b.Bytes {
		b.Bytes[i] = 0x5a
	}
	if err := eduTransfer(irq, regs, eduBuffer, b.Addr, eduToMemory); err != nil {
		return err
	}
	if at := bytes.IndexFunc(b.Bytes, func(c rune) bool { return c != 0x5a }); at >= 0 {
		return fmt.Errorf("it has changed memory that it was not given, at %#x", b.Addr+uint64(at))
	}
	fmt.Printf("stopped: a stray DMA of %v\n", d)
	if _, silent := options()["silent"]; silent {
		return nil // QEMU's AMD-Vi stops what it should, but logs nothing
	}
	want := fmt.Sprintf("%v (driver edu) wrote to memory that it was not given, at %#x", d, b.Addr)
	select {
	case line := <-strays:
		if !strings.HasPrefix(line, want) {
			return fmt.Errorf("the log has %q, want %q", line, want)
		}
	case <-time.After(20 * time.Second):
		return errors.New("nobody has told of a stray DMA within 20 s")
	}
	return nil
}
