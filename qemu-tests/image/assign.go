package main

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"ringo/boot/layout"
	hostdevices "ringo/drivers/passthrough"
	"ringo/drivers/pci"
	"ringo/hv"
	"ringo/internal/passthrough"
	"ringo/machine"
	"ringo/memory"
	"ringo/nucleus"
)

// testAssign gives the device edu to a VM, and drives it as the guest would. The device reaches that
// VM's RAM, and nothing else; nothing after the VM has stopped; and 100 starts leak nothing.
func testAssign(r *rand.Rand, _ int) error {
	i := slices.IndexFunc(devices(), pci.ByID(0x1234, 0x11e8))
	if i < 0 {
		return errors.New("the machine has no edu device")
	}
	edu, all := devices()[i], hostdevices.NewHost(hardware(), true)
	regs, err := edu.Registers(0)
	if err != nil {
		return err
	}
	h, err := host()
	if err != nil {
		return err
	}
	vm, err := hv.New(h, hv.Config{
		Name: "owner", Machine: hv.MachineRingo3, Memory: 16 << 20, VCPUs: 1, Kernel: idleGuest(),
		Backends: func() (*machine.Backends, error) {
			a, err := all.Claim(passthrough.Claim{Owner: "VM owner", Requests: []passthrough.Request{{Address: edu.Address.String(), NoReset: true}}})
			return &machine.Backends{PCI: a}, err
		},
	})
	if err != nil {
		return err
	}
	defer vm.Close()
	var free uint64
	for start := range 101 {
		if err := vm.Start(); err != nil {
			return err
		}
		if start == 0 {
			err = errors.Join(assignedDMA(vm, edu, regs, r), hostileConfig(vm, r))
		}
		if err := errors.Join(err, vm.Stop()); err != nil {
			return err
		}
		m := nucleus.Memory()
		if start == 1 {
			free = m.Free + m.Heap
		}
	}
	if m := nucleus.Memory(); m.Free+m.Heap+256<<10 < free {
		return fmt.Errorf("100 starts have taken %d KiB", (free-m.Free-m.Heap)>>10)
	}
	return dmaAfterStop(edu, regs)
}

// guestConfig is where the guest finds the device's configuration space.
const guestConfig = uint64(layout.Q35ECAMBase) + 16<<15

// eduCopyAt has the device copy between memory and its buffer, and waits for that.
func eduCopyAt(regs pci.Registers, addr uint64, toMemory bool) {
	from, to, command := addr, uint64(eduBuffer), uint32(eduStart)
	if toMemory {
		from, to, command = to, from, command|eduToMemory
	}
	regs.Store64(eduFrom, from)
	regs.Store64(eduTo, to)
	regs.Store64(eduCount, eduBytes)
	regs.Store32(eduCommand, command)
	for regs.Load32(eduCommand)&eduStart != 0 {
		time.Sleep(10 * time.Millisecond)
	}
}

func assignedDMA(vm *hv.VM, edu *pci.Device, regs pci.Registers, r *rand.Rand) error {
	const from, to = 0x80_0000, 0xe0_1000
	space, _, mmio := vm.Buses()
	want, got := make([]byte, eduBytes), make([]byte, eduBytes)
	for i := range want {
		want[i] = byte(r.Uint32()) | 1
	}
	if err := space.WriteAt(want, from); err != nil {
		return err
	}
	mmio.Write(guestConfig+4, []byte{6, 0}) // memory space and bus master
	eduCopyAt(regs, from, false)
	eduCopyAt(regs, to, true)
	if err := space.ReadAt(got, to); err != nil || !bytes.Equal(want, got) {
		return errors.Join(errors.New("DMA within the guest's RAM changed the bytes"), err)
	}
	return strayStaysOut(edu, regs)
}

// strayStaysOut has the device write to memory of the host, by its physical address.
func strayStaysOut(edu *pci.Device, regs pci.Registers) error {
	at, err := nucleus.AllocBelow(4096, eduReach)
	if err != nil {
		return err
	}
	defer nucleus.FreeContiguous(at, 4096)
	eduCopyAt(regs, uint64(at), true)
	if *(*byte)(nucleus.Frames().Pointer(at)) != 0 {
		return fmt.Errorf("%v has written to the host's memory at %#x", edu, at)
	}
	return nil
}

// dmaAfterStop makes the device bus master by force, and has it write to where the guest's RAM was. All
// free memory is taken first, so it would hit some of that.
func dmaAfterStop(edu *pci.Device, regs pci.Registers) error {
	var taken []memory.HPA
	defer func() {
		for _, at := range taken {
			nucleus.FreeContiguous(at, 2<<20)
		}
	}()
	for nucleus.Memory().Free > 32<<20 {
		at, err := nucleus.AllocContiguous(2 << 20)
		if err != nil {
			break
		}
		taken = append(taken, at)
	}
	edu.Enable()
	defer edu.Disable()
	eduCopyAt(regs, 0xe0_1000, true)
	for _, at := range taken {
		if *(*byte)(nucleus.Frames().Pointer(at + 0x1000)) != 0 {
			return fmt.Errorf("%v has written to %#x after its VM has stopped", edu, at+0x1000)
		}
	}
	return nil
}

// hostileConfig writes to the guest's configuration space at random.
func hostileConfig(vm *hv.VM, r *rand.Rand) error {
	_, _, mmio := vm.Buses()
	for range 20_000 {
		mmio.Write(guestConfig+r.Uint64N(0x120), binary.LittleEndian.AppendUint32(nil, r.Uint32())[:1<<r.IntN(3)])
	}
	if vm.State() != hv.StateRunning {
		return fmt.Errorf("after random writes the VM is %v: %v", vm.State(), vm.Reason())
	}
	return nil
}
