package main

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"ringo/node"
	"ringo/node/overcommit"
	"ringo/node/vm"
	"ringo/nucleus"
	"ringo/vcpu"
)

// metrics is a line "ringo-metrics {...}" on the host's console, for programs
// such as qemu-tests/bench. Times are TSC ticks, sizes bytes.
type metrics struct {
	// Event is "up" when the node is ready and has started no VM yet, "start"
	// when a VM was started, "end" when one has come to an end, "api" when the node
	// listens on the network, "paging" each second while dynamic VMs run, "mark" when
	// a guest has asked for it.
	Event string `json:"event"`
	Ticks uint64 `json:"ticks"` // since the image's first instruction
	Idle  uint64 `json:"idle"`  // idle ticks, summed over all CPUs
	Free  uint64 `json:"free"`  // free memory
	Heap  uint64 `json:"heap"`  // memory of the Go program
	// Memory and Tables are RAM and stage-2 tables in use by all VMs.
	Memory uint64 `json:"memory"`
	Tables uint64 `json:"tables"`

	// In "paging": the sum of all dynamic VMs, and the ticks in guests of all CPUs.
	Paging *overcommit.Status `json:"paging,omitempty"`
	Guests uint64             `json:"guests,omitempty"`

	// For "start" and "end", these fields give the VM, and its exits and ticks
	// since its last start. For "mark", they give the exits of all VMs.
	VM    string            `json:"vm,omitempty"`
	Guest uint64            `json:"guest,omitempty"`
	Host  uint64            `json:"host,omitempty"` // in the nucleus alone
	Exits map[string]uint64 `json:"exits,omitempty"`
	Fast  map[string]uint64 `json:"fast,omitempty"` // finished in the nucleus
}

// meter prints metrics of a node's VMs.
type meter struct {
	node   *node.Node
	starts map[*vm.VM]uint64
	ends   map[*vm.VM]uint64
}

// startMetrics prints the first line and then one for each start and end.
func startMetrics(n *node.Node) *meter {
	m := &meter{node: n, starts: map[*vm.VM]uint64{}, ends: map[*vm.VM]uint64{}}
	w := n.VMs.Watch()
	m.print("up", nil)
	go func() {
		defer n.Log.Recover("the measuring")
		for range w.C {
			m.look()
		}
	}()
	go func() {
		defer n.Log.Recover("the measuring")
		for range time.Tick(time.Second) {
			m.sample()
		}
	}()
	return m
}

// sample prints the state of the dynamic VMs, if there are any.
func (m *meter) sample() {
	s := m.node.Overcommit.Status().VMs
	if s.Size == 0 {
		return
	}
	x := m.read("paging")
	x.Paging = &s
	for i := range nucleus.CPUs() {
		x.Guests += nucleus.StatsOf(i).Guest
	}
	x.print()
}

// look prints the starts and stops since the last call.
func (m *meter) look() {
	for _, v := range m.node.VMs.List() {
		s := v.Status()
		if s.Starts != m.starts[v] {
			if m.starts[v] == 0 && slices.Contains(v.Definition().Tags, markTag) {
				go m.followMarks(v)
			}
			m.starts[v] = s.Starts
			m.print("start", v)
		}
		if s.Ends != m.ends[v] {
			m.ends[v] = s.Ends
			m.print("end", v)
		}
	}
}

// A VM that has the tag markTag can ask for a line of metrics: it prints
// markLine on its console, and then waits a moment.
const markTag, markLine = "metrics", "RINGO-MARK\r\n"

func (m *meter) followMarks(v *vm.VM) {
	defer m.node.Log.Recover("the measuring")
	t, last, seen := v.Terminal(), make([]byte, len(markLine)), uint64(len(markLine)-1)
	for range t.Watch().C {
		end := t.End()
		if end <= seen {
			continue
		}
		seen = end
		if n, _ := t.Read(last, end-uint64(len(last))); string(last[:n]) == markLine {
			m.mark()
		}
	}
}

func (m *meter) mark() {
	var exits [vcpu.NumKinds]uint64
	x := m.read("mark")
	for _, v := range m.node.VMs.List() {
		for kind, n := range v.Machine().Stats().Exits {
			exits[kind] += n
		}
	}
	x.Exits = byKind(&exits)
	x.print()
}

// print writes one line. v is the VM it is about, or nil. Without metrics there is no
// meter, and nothing is printed.
func (m *meter) print(event string, v *vm.VM) {
	if m == nil {
		return
	}
	x := m.read(event)
	if v != nil {
		s := v.Machine().Stats()
		x.VM, x.Guest, x.Host = v.Name(), s.GuestTicks, s.HostTicks
		x.Exits, x.Fast = byKind(&s.Exits), byKind(&s.Fast)
	}
	x.print()
}

// read returns what all events have.
func (m *meter) read(event string) metrics {
	frames := nucleus.Memory()
	x := metrics{Event: event, Ticks: nucleus.SinceEntry(), Free: frames.Free, Heap: frames.Heap}
	for i := range nucleus.CPUs() {
		x.Idle += nucleus.StatsOf(i).Idle
	}
	for _, other := range m.node.VMs.List() {
		s := other.Machine().Stats()
		x.Memory += s.Memory
		x.Tables += s.Tables
	}
	return x
}

func (x metrics) print() {
	line, err := json.Marshal(x)
	if err != nil {
		line = []byte(err.Error())
	}
	fmt.Printf("\nringo-metrics %s\n", line)
}

// byKind names the kinds that were counted.
func byKind(counts *[vcpu.NumKinds]uint64) map[string]uint64 {
	named := map[string]uint64{}
	for kind, n := range counts {
		if n > 0 {
			named[vcpu.Kind(kind).String()] = n
		}
	}
	return named
}
