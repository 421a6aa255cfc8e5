package recovercmd

import (
	"cmp"
	"slices"

	"ringo/api/bundle"
	"ringo/api/v1"
)

// room is what a survivor can still take of VMs without HA. Each of those is in its ringo.yaml, and holds memory also
// while it is stopped.
type room struct {
	node          string
	memory        int64
	entries, text int
}

// roomOf leaves a fifth of each limit of ringo.yaml free, since an alert begins there. A tenth of the memory is left for
// the VMs' devices.
func (p *plan) roomOf(m v1.Member, withoutHA []*v1.VM) *room {
	r := &room{
		node: m.Name, memory: int64(m.Memory.Total) * 9 / 10,
		entries: bundle.MaxVMs * 4 / 5, text: bundle.MaxConfigSize*4/5 - len(p.settings.Nodes[m.Name]),
	}
	for _, v := range withoutHA {
		if v.Node == m.Name {
			r.entries--
			if !v.Definition.Template {
				r.memory -= int64(v.Definition.Memory)
			}
		}
	}
	return r
}

func memoryOf(text string) int64 {
	d := new(bundle.Bundle).SkimVM([]byte(text))
	if d == nil || d.Template {
		return 0
	}
	return int64(d.TotalMemory())
}

// place spreads the VMs without HA over the survivors, in the memory that the HA VMs leave. One that fits nowhere becomes
// an HA VM, which takes nothing of any node while it is stopped.
func (p *plan) place(members []v1.Member, withoutHA []*v1.VM) {
	var rooms []*room
	for _, m := range members {
		if p.survives(m.Name) {
			rooms = append(rooms, p.roomOf(m, withoutHA))
		}
	}
	byMemory := func(a, b *room) int { return cmp.Compare(a.memory, b.memory) }
	for _, v := range p.vms {
		if v.Protection != nil {
			slices.MaxFunc(rooms, byMemory).memory -= memoryOf(v.Text)
		}
	}
	for i := range p.vms {
		v := &p.vms[i]
		if v.Protection != nil {
			continue
		}
		memory, text := memoryOf(v.Text), len(v.Text)*5/4 // ringo.yaml indents it
		fitting := slices.DeleteFunc(slices.Clone(rooms), func(r *room) bool {
			return r.memory < memory && memory != 0 || r.entries < 1 || r.text < text
		})
		if len(fitting) == 0 {
			v.Protection = &v1.Protect{}
			p.promoted = append(p.promoted, v.Name)
			continue
		}
		r := slices.MaxFunc(fitting, byMemory)
		v.Node = r.node
		r.memory -= memory
		r.entries--
		r.text -= text
	}
}
