package core

import (
	"fmt"
	"strings"
	"time"

	"ringo/cluster/core/place"
	"ringo/cluster/core/state"
)

// maxRefusalBackoff is the longest time until a node is offered a VM again that it has refused.
const maxRefusalBackoff = time.Minute

// recordRefusal notes that a node has refused a VM, and doubles the backoff.
func (l *leaderState) recordRefusal(c *Core, vm, by string) {
	if l.refusals[vm] == nil {
		l.refusals[vm] = &refusals{}
	}
	l.refusals[vm].record(by, c.now)
}

func (r *refusals) record(by string, now Time) {
	if r.order == nil {
		r.order = map[string]int{}
	}
	r.next = now + min(time.Second<<min(r.count, 10), maxRefusalBackoff)
	r.count++
	r.order[by] = r.count
}

// inBackoff reports whether the nodes that refused a VM must not be offered it yet.
func (l *leaderState) inBackoff(c *Core, vm string) bool {
	return l.refusals[vm] != nil && c.now < l.refusals[vm].next
}

// WhyUnschedulable explains why no node can run a VM, or returns "" if a node that is up could.
func WhyUnschedulable(s *state.State, v *state.VM, up func(node string) bool) string {
	var refusing, gone, away, far, flat, small []string
	var candidates []*place.Node
	_, nodes := placementNodes(s, up)
	addOwned(nodes, others(s, v.Name))
	for _, name := range s.Names() {
		m := s.Members[name]
		switch {
		case m.Witness || m.Boot == 0:
		case m.Maintenance:
			away = append(away, name)
		case !up(name):
			gone = append(gone, name)
		case !v.MayRunOn(name):
			far = append(far, name)
		case v.Nested && !m.Nests():
			flat = append(flat, name)
		case !v.CPUClaim.HasPinsOn(m.CPUs):
			small = append(small, name)
		case v.Refused[name] != "":
			refusing = append(refusing, name)
		default:
			candidates = append(candidates, nodes[name])
		}
	}
	all := describeRefusals(v, refusing)
	p := placementOf(v)
	if len(candidates) > 0 {
		best := place.Closest(candidates, p)
		if best.Fits(p) {
			return ""
		}
		all = append(all, whyNoRoom(s, v, best))
	}
	for _, x := range []struct {
		names []string
		is    string
	}{{far, "not among its nodes"}, {flat, "without nested virtualization"}, {small, "without the CPUs of its cpu-pins"}, {away, "in maintenance mode"}, {gone, "not up"}} {
		if len(x.names) > 0 {
			all = append(all, x.is+": "+strings.Join(x.names, ", "))
		}
	}
	return strings.Join(all, "; ")
}

// whyNoRoom says what the node lacks that comes closest to having room for a VM.
func whyNoRoom(s *state.State, v *state.VM, best *place.Node) string {
	p := placementOf(v)
	if why := best.LackOfCPUs(p); why != "" {
		return "it " + why
	}
	needs, left := best.Grant(p).RAM, best.Free().RAM
	text := fmt.Sprintf("it needs %d MiB of memory, and the most that a node has left is %d MiB on %s", needs>>20, left>>20, best.Name)
	if v.MemoryMin != 0 && needs > v.MemoryMin+v.DeviceMemory {
		text += fmt.Sprintf(", with %d MiB of swap for its %d MiB", best.Free().Swap>>20, v.Memory>>20)
	}
	return text + reservedFor(s, best.Name)
}

// describeRefusals gives each reason once, with the nodes that have refused the VM for it.
func describeRefusals(v *state.VM, nodes []string) (texts []string) {
	var reasons []string
	byReason := map[string][]string{}
	for _, node := range nodes {
		reason := v.Refused[node]
		if byReason[reason] == nil {
			reasons = append(reasons, reason)
		}
		byReason[reason] = append(byReason[reason], node)
	}
	for _, reason := range reasons {
		texts = append(texts, strings.Join(byReason[reason], ", ")+" cannot have it: "+reason)
	}
	return texts
}

// reservedFor completes a sentence about a node's free memory. A node can look empty and still have no room.
func reservedFor(s *state.State, node string) string {
	var bytes uint64
	for _, v := range s.Inventories[node] {
		if !v.Template {
			bytes += v.Memory
		}
	}
	if bytes == 0 {
		return ""
	}
	return fmt.Sprintf(", whose VMs without HA keep their %d MiB also while they are off; protect, move or delete some of those", bytes>>20)
}
