package server

import (
	"fmt"
	"net/http"
	"runtime/metrics"
	"strings"

	"ringo/api/v1"
	"ringo/control/node/load"
	"ringo/node/health"
)

// exposition is a page of metrics in Prometheus's text format.
type exposition struct {
	strings.Builder
	name       string   // of the metric whose samples are being written
	labelNames []string // of that metric
}

// metric begins a metric. The calls of value that follow add its samples.
//
// The help text ends with the names of the labels, so the page describes a metric even while it has no
// samples. docs/reference/metrics.md is generated from these headers.
func (e *exposition) metric(name, kind, help string, labelNames ...string) {
	e.name, e.labelNames = name, labelNames
	if len(labelNames) > 0 {
		help += " Labels: " + strings.Join(labelNames, ", ") + "."
	}
	fmt.Fprintf(e, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, kind)
}

var labelEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)

// value adds a sample to the current metric. It takes one value for each of the metric's labels, in their order.
func (e *exposition) value(v float64, labelValues ...string) {
	e.WriteString(e.name)
	separator := '{'
	for i, name := range e.labelNames {
		fmt.Fprintf(e, `%c%s="%s"`, separator, name, labelEscaper.Replace(labelValues[i]))
		separator = ','
	}
	if len(e.labelNames) > 0 {
		e.WriteByte('}')
	}
	fmt.Fprintf(e, " %g\n", v)
}

// metrics answers GET /metrics.
func (s *Server) metrics(w http.ResponseWriter, _ *http.Request) {
	var e exposition
	n := s.control.Host.Status()
	e.metric("ringo_uptime_seconds", "gauge", "Time since the node has started.")
	e.value(n.Uptime)
	e.metric("ringo_healthy", "gauge", "1 if the node has no problems.")
	e.value(oneIf(n.Health.OK))
	e.metric("ringo_problems", "gauge", "Problems of the node, by kind.", "kind")
	count := map[health.Kind]float64{}
	for _, p := range s.control.Host.Problems() {
		count[p.Kind]++
	}
	for _, kind := range health.Kinds() {
		e.value(count[kind], string(kind))
	}
	e.metric("ringo_memory_bytes", "gauge", "The node's memory for VMs. The kind is total, free, or held by VMs whose stop has timed out.", "kind")
	e.value(float64(n.Memory.Total), "total")
	e.value(float64(n.Memory.Free), "free")
	e.value(float64(n.Memory.Held), "held")
	s.alertMetrics(&e)
	overcommitMetrics(&e, &n)
	s.hostMemoryMetrics(&e, n.HostMemory)
	s.ownMetrics(&e, n.CPUReserve)
	s.vmMetrics(&e)
	s.backupMetrics(&e)
	s.poolMetrics(&e)
	s.diskMetrics(&e)
	s.replicaMetrics(&e)
	e.metric("ringo_network_bytes_total", "counter", "Bytes through the uplinks of a network. The way is sent or received.", "network", "way")
	networks := s.control.Host.Networks()
	for _, x := range networks {
		e.value(float64(x.Outside.BytesSent), x.Name, "sent")
		e.value(float64(x.Outside.BytesReceived), x.Name, "received")
	}
	dropMetrics(&e, networks)
	bondMetrics(&e, networks)
	s.nicMetrics(&e)
	s.firewallMetrics(&e)
	s.linkMetrics(&e)
	w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
	_, _ = w.Write([]byte(e.String()))
}

func oneIf(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// dropMetrics adds the dropped frames of each port.
func dropMetrics(e *exposition, networks []v1.Network) {
	e.metric("ringo_network_dropped_frames_total", "counter", "Frames that a network has dropped. The port is VM/NUMBER, node or uplinks. A reason appears with its first frame.", "network", "port", "reason")
	for _, x := range networks {
		for _, p := range append([]v1.Port{{Name: "uplinks", Traffic: x.Outside}}, x.Ports...) {
			for reason, n := range p.Traffic.Drops.All() {
				e.value(float64(n), x.Name, p.Name, reason)
			}
		}
	}
}

// nicMetrics adds the queues of the host's NICs.
func (s *Server) nicMetrics(e *exposition) {
	e.metric("ringo_nic_queue_frames_total", "counter", "Frames through a queue of a NIC of the host. A frame that the NIC segments or has coalesced counts once.", "nic", "queue", "way")
	for _, c := range s.control.Host.NICs() {
		for i, q := range c.Queues {
			e.value(float64(q.Sent), c.Name, fmt.Sprint(i), "sent")
			e.value(float64(q.Received), c.Name, fmt.Sprint(i), "received")
		}
	}
}

// vmMetrics adds the VMs. Their counters are reset at each start.
func (s *Server) vmMetrics(e *exposition) {
	hz := float64(max(s.cfg.Node.TSCHz(), 1))
	all, counted := s.control.VMs.List(), s.control.Load.Counters()
	e.metric("ringo_vm_info", "gauge", "Always 1. Maps a VM's name to its ID, which a rename does not change.", "vm", "id")
	for _, v := range all {
		if v.ID != "" {
			e.value(1, v.Name, v.ID)
		}
	}
	e.metric("ringo_vm_running", "gauge", "1 if the VM is running.", "vm")
	for _, v := range all {
		e.value(oneIf(v.State == v1.StateRunning), v.Name)
	}
	e.metric("ringo_vm_disk_waiting", "gauge", "1 if the VM waits for a disk, as in a full pool.", "vm")
	for _, v := range all {
		e.value(oneIf(v.WaitsForDisk()), v.Name)
	}
	dynamicVMMetrics(e, all)
	faultToleranceMetrics(e, all)
	for _, m := range []struct {
		name, kind, help string
		value            func(load.Counters) float64
	}{
		{"ringo_vm_cpu_seconds_total", "counter", "Processor time of a VM.", func(c load.Counters) float64 { return float64(c.Ticks) / hz }},
		{"ringo_vm_reflected_exits_total", "counter", "Exits of inner guests that went to the hypervisor in a VM.", func(c load.Counters) float64 { return float64(c.ReflectedExits) }},
		{"ringo_vm_shadow_faults_total", "counter", "Faults of a VM's inner guests on shadow page tables.", func(c load.Counters) float64 { return float64(c.ShadowFaults) }},
		{"ringo_vm_memory_bytes", "gauge", "RAM that a VM has touched.", func(c load.Counters) float64 { return float64(c.Memory) }},
		{"ringo_vm_disk_read_bytes_total", "counter", "Bytes read from a VM's disks.", func(c load.Counters) float64 { return float64(c.Read) }},
		{"ringo_vm_disk_written_bytes_total", "counter", "Bytes written to a VM's disks.", func(c load.Counters) float64 { return float64(c.Written) }},
		{"ringo_vm_disk_reads_total", "counter", "Read requests to a VM's disks.", func(c load.Counters) float64 { return float64(c.Reads) }},
		{"ringo_vm_disk_writes_total", "counter", "Write requests to a VM's disks.", func(c load.Counters) float64 { return float64(c.Writes) }},
		{"ringo_vm_disk_failed_requests_total", "counter", "Requests to a VM's disks for which the guest got an error.", func(c load.Counters) float64 { return float64(c.Failed) }},
		{"ringo_vm_disk_retries_total", "counter", "Failed tries of requests to a VM's disks that were held, as in a full pool.", func(c load.Counters) float64 { return float64(c.Retried) }},
		{"ringo_vm_disk_timed_requests_total", "counter", "Requests to a VM's disks whose latency was measured.", func(c load.Counters) float64 { return float64(c.Latency.Requests) }},
		{"ringo_vm_disk_timed_seconds_total", "counter", "Total latency of the measured requests to a VM's disks.", func(c load.Counters) float64 { return c.Latency.Total.Seconds() }},
		{"ringo_vm_disk_throttled_seconds_total", "counter", "Time in which requests of a VM waited for iops or rate, summed over its disks.", func(c load.Counters) float64 { return c.Throttled.Limits.Seconds() }},
		{"ringo_vm_disk_share_wait_seconds_total", "counter", "Time in which requests of a VM waited for its share of a host disk, summed over the host disks.", func(c load.Counters) float64 { return c.Throttled.Shares.Seconds() }},
		{"ringo_vm_network_received_bytes_total", "counter", "Bytes received by a VM.", func(c load.Counters) float64 { return float64(c.Received) }},
		{"ringo_vm_network_sent_bytes_total", "counter", "Bytes sent by a VM.", func(c load.Counters) float64 { return float64(c.Sent) }},
	} {
		e.metric(m.name, m.kind, m.help, "vm")
		for _, v := range all {
			if c, on := counted[v.Name]; on {
				e.value(m.value(c), v.Name)
			}
		}
	}
}

// hostMemoryMetrics adds the host memory by owner.
func (s *Server) hostMemoryMetrics(e *exposition, h v1.HostMemory) {
	e.metric("ringo_host_memory_limit_bytes", "gauge", "Host memory beyond which the node takes no new work.")
	e.value(float64(h.Limit))
	e.metric("ringo_host_memory_bytes", "gauge", "Memory that Ringo itself uses. The owner is vms, pools, network, api or other.", "owner")
	for _, o := range []struct {
		name  string
		bytes uint64
	}{{"vms", h.VMs}, {"pools", h.Pools}, {"network", h.Network}, {"api", h.API}, {"other", h.Other}} {
		e.value(float64(o.bytes), o.name)
	}
	cycles := []metrics.Sample{{Name: "/gc/cycles/total:gc-cycles"}}
	metrics.Read(cycles)
	e.metric("ringo_gc_cycles_total", "counter", "Garbage collections of the node's heap.")
	e.value(float64(cycles[0].Value.Uint64()))
	e.metric("ringo_vm_host_memory_bytes", "gauge", "Host memory that is charged to a VM.", "vm")
	for _, v := range s.cfg.Node.VMs.List() {
		e.value(float64(v.HostMemory().Used()), v.Name())
	}
	e.metric("ringo_pool_host_memory_bytes", "gauge", "Host memory that is charged to a pool.", "pool")
	for _, p := range s.cfg.Node.Pools.List() {
		e.value(float64(p.HostMemory()), p.Name)
	}
	for _, p := range s.cfg.Node.Pools.Locals() {
		e.value(float64(p.HostMemory()), p.Name)
	}
}

// linkMetrics adds the heartbeat links.
func (s *Server) linkMetrics(e *exposition) {
	all := s.control.Host.Links()
	for _, m := range []struct {
		name, help string
		value      func(*v1.Link) float64
	}{
		{"ringo_link_up", "1 if an address of another node answers heartbeats, 0 if it is lost.", func(l *v1.Link) float64 { return oneIf(l.State == v1.LinkUp) }},
		{"ringo_link_round_trip_seconds", "Median round trip to an address of another node.", func(l *v1.Link) float64 { return l.RoundTrip / 1000 }},
		{"ringo_link_loss_ratio", "Share of the heartbeats to an address of another node that get lost.", func(l *v1.Link) float64 { return l.Loss / 100 }},
	} {
		e.metric(m.name, "gauge", m.help, "peer", "address", "network")
		for i := range all {
			l := &all[i]
			if l.State == v1.LinkUnmeasured || l.State == v1.LinkLost && m.name == "ringo_link_round_trip_seconds" {
				continue
			}
			e.value(m.value(l), l.Peer, l.Address, l.Network)
		}
	}
}
