package iommu

import (
	"ringo/drivers/pci"
	"ringo/nucleus"
)

// Machine is what Host finds.
type Machine struct {
	Buses   pci.Machine
	Devices []*pci.Device
	System  *System // nil unless an IOMMU is used
	About   string  // what there is
}

// Host finds the devices of the machine that this program runs on. If it has an IOMMU they
// are behind it, unless on is false. log takes a line for each thing that goes wrong later. After an
// error devices reach all of memory.
func Host(on bool, log func(string)) (Machine, error) {
	m := pci.Host()
	devices := pci.Scan(m)
	pci.WatchFloods(devices, log, nil)
	found, err := Find(m, nucleus.ACPITable("DMAR"), nucleus.ACPITable("IVRS"))
	if err != nil {
		return Machine{Buses: m, Devices: devices, About: "not used, see the log"}, err
	}
	if !on {
		return Machine{Buses: m, Devices: devices, About: found.String() + "; off (iommu=off)"}, found.Leave()
	}
	var ram []Span
	for _, r := range nucleus.RAM() {
		ram = append(ram, Span{uint64(r.From), uint64(r.To)})
	}
	system, err := found.Start(Config{
		Machine: m, Devices: devices, RAM: ram, Log: log,
		X2APIC: nucleus.X2APIC(), IOAPICs: nucleus.IOAPICs(), RoutePins: nucleus.RoutePins,
	})
	if err != nil {
		return Machine{Buses: m, Devices: devices, About: found.String() + "; not used, see the log"}, err
	}
	return Machine{m, devices, system, found.String()}, nil
}
