package server

import (
	"fmt"
	"net/http"
	"runtime/metrics"
	"strings"

	"ringo/api/v1"
	"ringo/control/load"
	"ringo/node/health"
)

// exposition is a page of metrics in Prometheus's text format.
type exposition struct{ strings.Builder }

// metric writes the header of a metric; its samples follow.
func (e *exposition) metric(name, kind, help string) {
	fmt.Fprintf(e, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, kind)
}

// labels escapes label values.
var labels = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)

// value adds a value with labels, given as pairs of name and text.
func (e *exposition) value(name string, v float64, pairs ...string) {
	e.WriteString(name)
	for i := 0; i+1 < len(pairs); i += 2 {
		fmt.Fprintf(e, `%c%s="%s"`, "{,"[min(i, 1)], pairs[i], labels.Replace(pairs[i+1]))
	}
	if len(pairs) > 0 {
		e.WriteByte('}')
	}
	fmt.Fprintf(e, " %g\n", v)
}

// metrics answers GET /metrics.
func (s *Server) metrics(w http.ResponseWriter, _ *http.Request) {
	var e exposition
	n := s.control.Host.Status()
	e.metric("ringo_uptime_seconds", "gauge", "Time since the node has started.")
	e.value("ringo_uptime_seconds", n.Uptime)
	e.metric("ringo_healthy", "gauge", "1 if there are no problems.")
	e.value("ringo_healthy", oneIf(n.Health.OK))
	e.metric("ringo_problems", "gauge", "Problems of the node, by kind.")
	count := map[health.Kind]float64{}
	for _, p := range s.control.Host.Problems() {
		count[p.Kind]++
	}
	for _, kind := range health.Kinds() {
		e.value("ringo_problems", count[kind], "kind", string(kind))
	}
	e.metric("ringo_memory_bytes", "gauge", "Memory for VMs.")
	e.value("ringo_memory_bytes", float64(n.Memory.Total), "kind", "total")
	e.value("ringo_memory_bytes", float64(n.Memory.Free), "kind", "free")
	e.value("ringo_memory_bytes", float64(n.Memory.Held), "kind", "held")
	s.alertMetrics(&e)
	overcommitMetrics(&e, &n)
	s.hostMemoryMetrics(&e, n.HostMemory)
	s.vmMetrics(&e)
	s.backupMetrics(&e)
	s.poolMetrics(&e)
	s.diskMetrics(&e)
	s.replicaMetrics(&e)
	e.metric("ringo_network_bytes_total", "counter", "Bytes through the uplinks of a network.")
	networks := s.control.Host.Networks()
	for _, x := range networks {
		e.value("ringo_network_bytes_total", float64(x.Outside.BytesSent), "network", x.Name, "way", "sent")
		e.value("ringo_network_bytes_total", float64(x.Outside.BytesReceived), "network", x.Name, "way", "received")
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

// dropMetrics adds the dropped frames of each port. A reason appears with its first frame.
func dropMetrics(e *exposition, networks []v1.Network) {
	const name = "ringo_network_dropped_frames_total"
	e.metric(name, "counter", "Frames that a network has dropped, by port and reason.")
	for _, x := range networks {
		for _, p := range append([]v1.Port{{Name: "uplinks", Traffic: x.Outside}}, x.Ports...) {
			for reason, n := range p.Traffic.Drops.All() {
				e.value(name, float64(n), "network", x.Name, "port", p.Name, "reason", reason)
			}
		}
	}
}

// nicMetrics adds the queues of the host's NICs.
func (s *Server) nicMetrics(e *exposition) {
	const name = "ringo_nic_queue_frames_total"
	e.metric(name, "counter", "Frames through a queue of a NIC of the host.")
	for _, c := range s.control.Host.NICs() {
		for i, q := range c.Queues {
			e.value(name, float64(q.Sent), "nic", c.Name, "queue", fmt.Sprint(i), "way", "sent")
			e.value(name, float64(q.Received), "nic", c.Name, "queue", fmt.Sprint(i), "way", "received")
		}
	}
}

// vmMetrics adds the VMs. Their counters are reset at each start.
func (s *Server) vmMetrics(e *exposition) {
	hz := float64(max(s.cfg.Node.TSCHz(), 1))
	all, counted := s.control.VMs.List(), s.control.Load.Counters()
	e.metric("ringo_vm_running", "gauge", "1 if the VM is running.")
	for _, v := range all {
		e.value("ringo_vm_running", oneIf(v.State == v1.StateRunning), "vm", v.Name)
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
		{"ringo_vm_disk_timed_requests_total", "counter", "Requests to a VM's disks whose latency was measured.", func(c load.Counters) float64 { return float64(c.Latency.Requests) }},
		{"ringo_vm_disk_timed_seconds_total", "counter", "Time that those requests have taken.", func(c load.Counters) float64 { return c.Latency.Total.Seconds() }},
		{"ringo_vm_disk_throttled_seconds_total", "counter", "Time in which requests of a VM waited for iops or rate, summed over its disks.", func(c load.Counters) float64 { return c.Throttled.Limits.Seconds() }},
		{"ringo_vm_disk_share_wait_seconds_total", "counter", "Time in which requests of a VM waited for its share of a host disk, summed over those.", func(c load.Counters) float64 { return c.Throttled.Shares.Seconds() }},
		{"ringo_vm_network_received_bytes_total", "counter", "Bytes received by a VM.", func(c load.Counters) float64 { return float64(c.Received) }},
		{"ringo_vm_network_sent_bytes_total", "counter", "Bytes sent by a VM.", func(c load.Counters) float64 { return float64(c.Sent) }},
	} {
		e.metric(m.name, m.kind, m.help)
		for _, v := range all {
			if c, on := counted[v.Name]; on {
				e.value(m.name, m.value(c), "vm", v.Name)
			}
		}
	}
}

// hostMemoryMetrics adds the host memory by owner.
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
	cycles := []metrics.Sample{{Name: "/gc/cycles/total:gc-cycles"}}
	metrics.Read(cycles)
	e.metric("ringo_gc_cycles_total", "counter", "Garbage collections of the node's heap.")
	e.value("ringo_gc_cycles_total", float64(cycles[0].Value.Uint64()))
	e.metric("ringo_vm_host_memory_bytes", "gauge", "Host memory that is charged to a VM.")
	for _, v := range s.cfg.Node.VMs.List() {
		e.value("ringo_vm_host_memory_bytes", float64(v.HostMemory().Used()), "vm", v.Name())
	}
	e.metric("ringo_pool_host_memory_bytes", "gauge", "Host memory that is charged to a pool.")
	for _, p := range s.cfg.Node.Pools.List() {
		e.value("ringo_pool_host_memory_bytes", float64(p.HostMemory()), "pool", p.Name)
	}
	for _, p := range s.cfg.Node.Pools.Locals() {
		e.value("ringo_pool_host_memory_bytes", float64(p.HostMemory()), "pool", p.Name)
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
		e.metric(m.name, "gauge", m.help)
		for i := range all {
			l := &all[i]
			if l.State == v1.LinkUnmeasured || l.State == v1.LinkLost && m.name == "ringo_link_round_trip_seconds" {
				continue
			}
			e.value(m.name, m.value(l), "peer", l.Peer, "address", l.Address, "network", l.Network)
		}
	}
}
