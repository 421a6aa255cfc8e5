package server

import (
	"fmt"
	"net/http"

	"ringo/api/v1"
	"ringo/memory/budget"
	"ringo/node/admission"
)

// What the API charges to its account of host memory, in bytes.
const (
	connBytes = 64 << 10 // buffers of TLS and HTTP, and two goroutines
	taskBytes = 4 << 20  // the buffers of a copy
)

// rescueConns is how many new connections of each role are served however short memory is, so
// that an administrator can stop a VM.
const rescueConns = 32

// noMemory refuses new work.
func noMemory(what string) error {
	return fault(http.StatusServiceUnavailable,
		fmt.Sprintf("%v: the node has none left for %s; running VMs go on", admission.ErrNoMemory, what), "stop a VM or migrate one away, and look at ringoctl node show")
}

// reserve charges an account, or refuses.
func reserve(a *budget.Account, n uint64, what string) error {
	if !a.Take(n) {
		return noMemory(what)
	}
	return nil
}

func describeHostMemory(h admission.HeapUsage) v1.HostMemory {
	return v1.HostMemory{
		Used: h.Used, Limit: h.Limit, Borrowed: h.Borrowed, Other: h.Other,
		VMs: h.Owners[admission.VMs], Pools: h.Owners[admission.Pools], Network: h.Owners[admission.Network], API: h.Owners[admission.API],
	}
}

// hostMemoryMetrics tells who has the host's memory.
func (s *Server) hostMemoryMetrics(e *exposition, h v1.HostMemory) {
	e.metric("ringo_host_memory_limit_bytes", "gauge", "Host memory beyond which the node takes no new work.")
	e.value("ringo_host_memory_limit_bytes", float64(h.Limit))
	e.metric("ringo_host_memory_bytes", "gauge", "Host memory by its owner.")
	for _, o := range []struct {
		name  string
		bytes uint64
	}{{"vms", h.VMs}, {"pools", h.Pools}, {"network", h.Network}, {"api", h.API}, {"other", h.Other}} {
		e.value("ringo_host_memory_bytes", float64(o.bytes), "owner", o.name)
	}
	e.metric("ringo_vm_host_memory_bytes", "gauge", "Host memory that is charged to a VM.")
	for _, v := range s.cfg.Node.VMs.List() {
		e.value("ringo_vm_host_memory_bytes", float64(v.HostMemory().Used()), "vm", v.Name())
	}
	e.metric("ringo_pool_host_memory_bytes", "gauge", "Host memory that is charged to a pool.")
	for _, p := range s.cfg.Node.Pools.List() {
		e.value("ringo_pool_host_memory_bytes", float64(p.HostMemory()), "pool", p.Name)
	}
}
