package main

import (
	"encoding/binary"
	"fmt"
	"strings"

	"ringo/internal/release"
	"ringo/node/admission"
	"ringo/nucleus"
	"ringo/nucleus/reg"
	"ringo/vcpu"
)

// banner describes the machine's hardware.
func banner(b vcpu.Backend, why error, iommu string) string {
	var s strings.Builder
	m := nucleus.Memory()
	fmt.Fprintf(&s, "\nRingo %s, a hypervisor\n", release.Version())
	fmt.Fprintf(&s, "  processor   %s, %d CPUs at %d MHz\n", brand(), nucleus.CPUs(), nucleus.TSCFrequency()/1_000_000)
	if nucleus.GuestCPUs() < nucleus.CPUs() {
		s.WriteString(whySpared)
	}
	code := runningMicrocode()
	fmt.Fprintf(&s, "  microcode   %s\n", strings.TrimSuffix(code.Revision+", "+code.Note, ", "))
	if c := nucleus.Clock(); c != "TSC" {
		fmt.Fprintf(&s, "  clock       %s: the processor's own time (TSC) is not steady, and guests pay for each look at theirs\n", c)
	}
	fmt.Fprintf(&s, "  memory      %d MiB, %d MiB free for VMs\n", m.Total>>20, admission.Allocatable(m.Free)>>20)
	fmt.Fprintf(&s, "  IOMMU       %s\n", iommu)
	for i, n := range nucleus.Nodes() {
		fmt.Fprintf(&s, "  NUMA node %d %d MiB, CPUs %s\n", i, n.Memory>>20, strings.Trim(fmt.Sprint(n.CPUs), "[]"))
	}
	if b == nil {
		fmt.Fprintf(&s, "  VMs         cannot run: %v\n", why)
	} else {
		c := b.Caps()
		fmt.Fprintf(&s, "  VMs         %s: %s; %d address space IDs, %d-bit guest-physical addresses\n",
			b.Name(), strings.Join(c.Features, ", "), c.ASIDs, c.PhysAddrBits)
	}
	fmt.Fprintf(&s, "  started     %d ms after the boot loader\n", milliseconds(nucleus.SinceEntry(), nucleus.TSCFrequency()))
	s.WriteString("Type help for the commands.\n")
	return s.String()
}

// brand is the processor's name (CPUID leaves 80000002H to 80000004H).
func brand() string {
	const first, last = 0x80000002, 0x80000004
	if top, _, _, _ := reg.CPUID(0x80000000, 0); top < last {
		return "unknown processor"
	}
	var text []byte
	for leaf := uint32(first); leaf <= last; leaf++ {
		a, b, c, d := reg.CPUID(leaf, 0)
		for _, v := range [...]uint32{a, b, c, d} {
			text = binary.LittleEndian.AppendUint32(text, v)
		}
	}
	return strings.Join(strings.Fields(strings.TrimRight(string(text), "\x00")), " ")
}
