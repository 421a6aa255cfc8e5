package server

import "ringo/api/v1"

// faultToleranceMetrics adds the metrics of fault-tolerant VMs. A VM's counters
// restart with each new secondary.
func faultToleranceMetrics(e *exposition, all []v1.VM) {
	type status = *v1.FaultTolerance
	for _, m := range []struct {
		name, kind, help string
		value            func(status) float64
	}{
		{"ringo_vm_ft_protected", "gauge", "1 if the secondary of a fault-tolerant VM can take over.", func(f status) float64 { return oneIf(f.State == v1.FTProtected) }},
		{"ringo_vm_ft_checkpoints_total", "counter", "Checkpoints that a VM's secondary has acknowledged.", func(f status) float64 { return float64(f.Checkpoints) }},
		{"ringo_vm_ft_sent_bytes_total", "counter", "Bytes of the checkpoints that a VM's secondary has acknowledged.", func(f status) float64 { return float64(f.Bytes) }},
		{"ringo_vm_ft_added_latency_seconds", "gauge", "Recent mean time for which a VM's output waits for a checkpoint.", func(f status) float64 { return f.AddedLatency }},
		{"ringo_vm_ft_pause_seconds", "gauge", "Recent mean time for which a checkpoint stops a VM's vCPUs.", func(f status) float64 { return f.Pause }},
	} {
		e.metric(m.name, m.kind, m.help, "vm", "secondary")
		for i := range all {
			if f := all[i].FaultTolerance; f != nil {
				e.value(m.value(f), all[i].Name, f.Secondary)
			}
		}
	}
}
