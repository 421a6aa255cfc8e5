package volume

import (
	"ringo/api/advice"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/node/log"
	"ringo/node/storage"
)

// Pools lists the pools.
func (m *Manager) Pools() (all []v1.Pool) {
	for _, p := range m.node.Pools.List() {
		all = append(all, describePool(p))
	}
	for _, p := range m.node.Pools.Locals() {
		if _, err := p.Use(); err != nil {
			all = append(all, v1.Pool{Name: p.Name, Problem: log.Printable(advice.Text(err))})
		}
	}
	for _, name := range m.node.Pools.SlabPools() {
		if p, s := m.node.Pools.SlabPool(name), m.catalogOf(name); p != nil && s.Pools[name] != nil {
			all = append(all, m.describeClusterPool(s, name, p))
		}
	}
	return all
}

// CreatePool formats the device of a pool of ringo.yaml. erase allows it over existing data.
func (m *Manager) CreatePool(name string, erase bool) (v1.Pool, error) {
	if m.node.Pools.ClusterPool(name) != nil {
		return v1.Pool{}, errcode.Conflict.Suggest(name+" is a cluster pool already", remedy.AddLUN)
	}
	p, err := m.node.Pools.Find(name)
	if err != nil {
		return v1.Pool{}, err
	}
	if err := p.Create(erase); err != nil {
		return v1.Pool{}, err
	}
	m.events.Changed("pools")
	return describePool(p), nil
}

func describePool(p *storage.Pool) v1.Pool {
	x := v1.Pool{Name: p.Name, Device: p.Device}
	open, err := p.Use()
	if err != nil {
		x.Problem = log.Printable(advice.Text(err))
		return x
	}
	x.Size, x.Free = open.Space()
	x.Volumes, x.Warning = len(open.Volumes()), p.Shortage().Text
	return x
}
