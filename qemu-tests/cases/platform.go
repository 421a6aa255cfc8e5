package cases

import (
	"context"
	"slices"
	"time"

	qt "ringo/qemu-tests"
)

// platforms are machines with properties that physical ones have.
func platforms() []qt.Case {
	report := func(name, about string, want ...string) qt.Case {
		return qt.Case{
			Name: name, About: about, Timeout: 90 * time.Second, Exit: qt.Killed, Config: "vms: []", Forbid: []string{"was not given", "so it is polled"},
			Script: append([]qt.Step{{Expect: `ringo>`, Wait: time.Second, Send: "report\r"}}, qt.Expect(want...)...),
		}
	}
	shared := report("amd-shared-requester", "the console works behind AMD-Vi when a PCI function has the I/O APIC's requester ID", `^  IOMMU +AMD-Vi`)
	shared.Args = []string{"-machine", "q35", "-device", amdVi[1], "-device", "pci-testdev,addr=0x14"}

	off := report("x2apic-off", "x2apic=off and power-button=off take effect", `^  local APICs +xAPIC`, `^  power button +left to the firmware \(power-button=off\)`)
	off.Emulator = qt.NewerQEMU
	off.CPU = qt.EPYC + ",+x2apic"
	off.SMP = 2
	off.Append = "x2apic=off power-button=off"

	idle := report("bochs-power", "on an Intel processor that is no hypervisor's, idle CPUs enter C6 and wake up",
		`^  frequency +\S`, `^  idle +HLT, then C6 \(MWAIT 0x20\) after 600 microseconds; entered \d+ times`)
	idle.Emulator, idle.SMP = qt.Bochs, 2

	bios := report("report-bios", "the report names the machine and its firmware", `^  model +Maker, Server 7, pc-`, `^  firmware +SeaBIOS, `, `^  started by +BIOS`, `^  APIC\+0024 +0000e0fe`)
	bios.Args, bios.Forbid = []string{"-smbios", "type=1,manufacturer=Maker,product=Server 7,serial=SECRET"}, []string{"SECRET"}
	uefi := report("report-uefi", "the same under UEFI", `^  model +QEMU, `, `^  firmware +.*(EFI|EDK)`, `^  started by +UEFI`)
	uefi.UEFI, uefi.Volume = true, true

	return []qt.Case{shared, off, idle, bios, uefi, {
		Name: "hybrid", About: "a busy guest moves to a performance core when that becomes idle", SMP: qt.ForGuests(qt.QEMU, 2),
		Image: "ringo-test", Append: "ringo test=hybrid", Script: qt.Expect("verdict: PASS"), Forbid: []string{"^FAIL "},
	}, {
		Name: "amd-iommu-x2apic", About: "AMD-Vi remaps interrupts in x2APIC mode", Emulator: qt.NewerQEMU, CPU: qt.EPYC + ",+x2apic", SMP: 2,
		Args:  []string{"-machine", "q35", "-device", amdVi[1] + ",xtsup=on,pt=off", "-device", "edu"},
		Image: "ringo-test", Append: "ringo test=pci silent", Script: qt.Expect(" CPUs, x2APIC, ", "^IOMMU: AMD-Vi", "verdict: PASS"), Forbid: []string{"^FAIL "},
	}, {
		Name: "triple-fault", About: "a machine without a reset register or keyboard controller reboots by a triple fault", Args: []string{"-machine", "microvm,acpi=off"},
		Image: "ringo-test", Append: "ringo panic=reboot test=panic", Script: qt.Expect("^rebooting"), Failing: true, Timeout: time.Minute,
	}}
}

// nodesPowerButton presses the power button of the node that runs a cluster's VM.
func nodesPowerButton(files map[string]qt.Source, disks []string) qt.Case {
	s := nodesCluster(files, disks)
	s.Name, s.About = "nodes-power-button", "a node whose power button is pressed migrates its HA VM away, and powers off"
	s.Args, s.Script = append(slices.Clip(s.Args), "-no-shutdown"), nil
	s.Forbid = append(s.Forbid, "could not be migrated", clusterVM+": shutting down")
	s.Manage = func(ctx context.Context, nodes []*qt.Managed) error {
		if err := gather(ctx, nodes); err != nil {
			return err
		}
		if err := begin(ctx, nodes); err != nil {
			return err
		}
		at, err := awaitRunning(ctx, nodes, clusterVM, "")
		if err != nil {
			return err
		}
		if err := at.AwaitOutput(ctx, clusterVM, `RINGO-STEP`); err != nil {
			return err
		}
		if err := at.PressPowerButton(ctx); err != nil {
			return err
		}
		return nodes[(at.Number+1)%len(nodes)].FinishGuest(ctx, clusterVM)
	}
	return s
}
