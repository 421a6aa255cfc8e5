package machine

import "ringo/devices/hyperv"

// addHyperV adds Hyper-V's interface. It comes after the paravirtual clock, whose time it reads
// when both resume.
func (m *Machine) addHyperV() error {
	c := &m.cfg
	config := hyperv.Config{
		Clock: c.Clock, Memory: c.Memory, Areas: c.Areas, TSC: c.TSC, TSCHz: c.TSCHz, APICHz: c.APICHz,
		Uptime: m.pc.clock.Nanos, Deliver: c.Deliver, Log: c.Log, StableTSC: c.StableTSC,
	}
	if c.Version.Hypercalls {
		config.Enlightened = &hyperv.Enlightened{VMCALL: c.VMCALL, FlushTLBs: c.FlushTLBs}
	}
	m.hyperV = hyperv.New(config)
	m.all = append(m.all, m.hyperV)
	return nil
}

// HyperV returns Hyper-V's interface; nil unless Config enables it.
func (m *Machine) HyperV() *hyperv.Interface { return m.hyperV }
