package server

import v1 "ringo/api/v1"

// ownMetrics adds what the node uses for itself, and what VMs have reserved of its CPUs.
func (s *Server) ownMetrics(e *exposition, reserve v1.CPUReserve) {
	own := s.cfg.Node.OwnUse()
	e.metric("ringo_own_cpu_seconds_total", "counter", "Processor time that the node uses for itself. The part is ringo or driver-vms.", "part")
	e.value(own.CPU.Seconds(), "ringo")
	e.value(own.DriverCPU.Seconds(), "driver-vms")
	e.metric("ringo_own_memory_bytes", "gauge", "RAM that the node uses for itself. The part is ringo or driver-vms.", "part")
	e.value(float64(own.Memory), "ringo")
	e.value(float64(own.DriverMemory), "driver-vms")
	e.metric("ringo_reservable_cpus", "gauge", "CPUs that VMs can reserve. The kind is total or reserved.", "kind")
	e.value(float64(reserve.Total)/100, "total")
	e.value(float64(reserve.Reserved)/100, "reserved")
}
