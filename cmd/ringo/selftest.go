package main

import (
	"fmt"
	"slices"
	"strings"

	"ringo/boot/driverpack"
	"ringo/drivers/pci"
	"ringo/node"
	"ringo/node/selftest"
	"ringo/nucleus"
)

// runSelfTest tests the machine, and shows the result until the machine is
// turned off. The node loads no bundle.
func runSelfTest(n *node.Node, host node.Host, r *report) {
	host.HV.Log = n.Log.Infof
	result := selftest.Run(&selftest.Machine{
		Node: n, HV: host.HV, DriverPack: host.DriverPack,
		Cores: coreKinds(), Confine: nucleus.ConfineGuests, RTC: nucleus.RTC,
		GuestTicks: func(cpu int) uint64 { return nucleus.StatsOf(cpu).Guest },
		Start:      r.checkStart, Clocks: checkClocks, IOMMU: r.machine.checkIOMMU,
		HardwareErrors: func(f *selftest.Findings) {
			for _, e := range recordErrors(&n.HardwareErrors, append(nucleus.TakeFirmwareErrors(), nucleus.TakeErrors()...)) {
				f.Addf(selftest.Warning, "%v", e)
			}
		},
	}, startOutput())
	showSelfTest(n, r, result)
}

// coreKinds groups the CPUs that run guests by their kind and their NUMA node.
func coreKinds() (all []selftest.Cores) {
	nodes := nucleus.Nodes()
	for cpu := nucleus.CPUs() - nucleus.GuestCPUs(); cpu < nucleus.CPUs(); cpu++ {
		kind := selftest.CoreKind(nucleus.Processor(cpu).CPUID)
		if i := slices.IndexFunc(nodes, func(n nucleus.Node) bool { return slices.Contains(n.CPUs, cpu) }); i >= 0 {
			kind += fmt.Sprint(", NUMA node ", i)
		}
		i := slices.IndexFunc(all, func(c selftest.Cores) bool { return c.Kind == kind })
		if i < 0 {
			i, all = len(all), append(all, selftest.Cores{Kind: kind})
		}
		all[i].CPUs = append(all[i].CPUs, cpu)
	}
	return all
}

// checkStart adds the findings about what the boot has detected.
func (r *report) checkStart(f *selftest.Findings) {
	if r.why != nil {
		f.Addf(selftest.Failed, "VMs cannot run: %v", r.why)
	} else {
		f.Addf(selftest.Passed, "%s, %s, %d MiB; CPUs: %d", brand(), r.backend.Name(), nucleus.Memory().Total>>20, nucleus.CPUs())
	}
	for _, err := range parts(r.silent) {
		f.Addf(selftest.Failed, "%v", err)
	}
	for _, err := range r.problems {
		f.Addf(selftest.Warning, "%v", err)
	}
	limited := slices.ContainsFunc(r.words, func(w string) bool { return w == "smt=off" || optionName(w) == "maxcpus" })
	if nucleus.CPUs() < nucleus.NamedCPUs() && !limited {
		f.Addf(selftest.Failed, "only %d of %d CPUs have started", nucleus.CPUs(), nucleus.NamedCPUs())
	}
	if len(nucleus.ACPITables()) == 0 {
		f.Addf(selftest.Warning, "the firmware has no ACPI tables")
	}
	if idle := slices.Concat(r.machine.idle, unknownToPack(r.machine.presentDevices())); len(idle) > 0 {
		f.Addf(selftest.Warning, "no driver for: %s", strings.Join(idle, ", "))
	}
	if _, inVM := nucleus.Hypervisor(); inVM {
		f.Addf(selftest.Warning, "this is a VM, so faults and times may be those of its hypervisor")
	}
}

// unknownToPack returns the devices that were left to the driver pack, but for
// which the pack has no driver.
func unknownToPack(devices []*pci.Device) (all []string) {
	_, data := bootFiles()
	pack, err := driverpack.Parse(data)
	for _, d := range devices {
		if err == nil && forDriverVM(d) && d.Driver() == "" && pack.Driver(d.Vendor, d.Product) == "" {
			all = append(all, fmt.Sprintf("%s %v", wanted[d.Class>>8], d))
		}
	}
	return all
}

func checkClocks(f *selftest.Findings) {
	for _, fault := range nucleus.CheckClock() {
		if fault.Repaired || fault.Clock != "" {
			f.Addf(selftest.Warning, "%v", fault)
		} else {
			f.Addf(selftest.Failed, "%v", fault)
		}
	}
	if c := nucleus.Clock(); c != "TSC" {
		f.Addf(selftest.Warning, "the TSC is not stable, so the %s is the clock, which guests read slowly", c)
	}
	f.OtherwisePassf("the TSCs of all CPUs agree, at %d kHz", nucleus.TSCFrequency()/1000)
}

func (h *hardware) checkIOMMU(f *selftest.Findings) {
	switch fault := h.iommuFault.Load(); {
	case !h.confined:
		f.Addf(selftest.Warning, "%s. Driver VMs and passthrough need one: see VT-d or AMD-Vi in the firmware's setup", h.iommu)
	case fault != nil:
		f.Addf(selftest.Failed, "%s", *fault)
	case !slices.ContainsFunc(h.presentDevices(), (*pci.Device).Remapped):
		f.Addf(selftest.Warning, "%s; interrupts are not remapped, which passthrough needs", h.iommu)
	default:
		f.Addf(selftest.Passed, "%s; no fault during the test", h.iommu)
	}
}
