package storage

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringo/node/health"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/slab"
	"ringo/storage/localpool"
)

// SetCluster gives the node the pools of its cluster; nil takes them away.
func (s *Pools) SetCluster(m *clusterpool.Manager) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cluster, s.clusterStores = m, map[string]clusterStore{}
}

// Cluster returns the pools of the node's cluster; nil if it is in none.
func (s *Pools) Cluster() *clusterpool.Manager {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.cluster
}

// ClusterPool returns the cluster pool of a name, or of a volume's POOL/NAME; nil if there is none. A
// pool of ringo.yaml hides one of the same name.
func (s *Pools) ClusterPool(name string) *clusterpool.Pool {
	if name = poolOf(name); s.Local(name) != nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.cluster == nil || slices.ContainsFunc(s.all, func(p *Pool) bool { return p.Name == name }) {
		return nil
	}
	p := s.cluster.Pool(name)
	if p == nil {
		delete(s.clusterStores, name)
	} else if s.clusterStores[name].Pool == nil {
		s.clusterStores[name] = clusterStore{p}
	}
	return s.clusterStores[name].Pool
}

// SlabPool returns a cluster pool or an open local pool, which have the same format. Use it for whatever depends on
// that format. Use ClusterPool for whatever depends on other nodes having access.
func (s *Pools) SlabPool(name string) *clusterpool.Pool {
	if p := s.Local(name); p != nil {
		return p.now.Load().volumes
	}
	return s.ClusterPool(name)
}

// SlabPools names the local pools that are open, and then the cluster pools that no pool of ringo.yaml hides.
func (s *Pools) SlabPools() (names []string) {
	for _, p := range s.Locals() {
		if p.now.Load().volumes != nil {
			names = append(names, p.Name)
		}
	}
	return append(names, slices.DeleteFunc(s.clusterPools(), func(name string) bool { return s.ClusterPool(name) == nil })...)
}

// Manager returns the manager of a cluster pool or an open local pool, and otherwise nil. pool is a pool's name or a
// volume's POOL/NAME.
func (s *Pools) Manager(pool string) *clusterpool.Manager {
	if p := s.Local(pool); p != nil {
		if open, err := p.Use(); err == nil {
			return open.Manager
		}
	}
	if s.ClusterPool(pool) == nil {
		return nil
	}
	return s.Cluster()
}

// Managers returns the managers of the open local pools, and the cluster's manager.
func (s *Pools) Managers() (all []*clusterpool.Manager) {
	for _, p := range s.Locals() {
		if open, err := p.Use(); err == nil {
			all = append(all, open.Manager)
		}
	}
	if m := s.Cluster(); m != nil {
		all = append(all, m)
	}
	return all
}

// ClusterHas reports whether a disk with the given header may belong to a local pool or a cluster pool.
func (s *Pools) ClusterHas(h *slab.Header) bool {
	closed := func(p *LocalPool) bool { return p.ID == localpool.IDOf(h) && p.now.Load().pool == nil }
	return slices.ContainsFunc(s.Locals(), closed) || slices.ContainsFunc(s.Managers(), func(m *clusterpool.Manager) bool { return m.MayHave(h) })
}

// clusterPools names the pools of the cluster.
func (s *Pools) clusterPools() []string {
	m := s.Cluster()
	if m == nil {
		return nil
	}
	return slices.Sorted(maps.Keys(m.State().Pools))
}

// noPool is the error for a name that no pool has. A member that has just started does not know the
// pools of its cluster yet.
func (s *Pools) noPool(name string) error {
	names := s.clusterPools()
	for _, p := range s.List() {
		names = append(names, p.Name)
	}
	for _, p := range s.Locals() {
		names = append(names, p.Name)
	}
	err := fmt.Errorf("%w: %q; there are: %s", ErrNoPool, name, strings.Join(names, ", "))
	if len(names) == 0 {
		err = fmt.Errorf("%w: %q; ringo.yaml defines none", ErrNoPool, name)
	}
	if m := s.Cluster(); m != nil && m.State().Clock == 0 {
		return unknownYet{err}
	}
	return err
}

// unknownYet is an ErrNoPool that may pass.
type unknownYet struct{ error }

func (e unknownYet) Unwrap() []error { return []error{e.error, clusterpool.ErrUnavailable} }

// ClusterProblems lists what is wrong with the local pools and the cluster pools, as this node sees them.
func (s *Pools) ClusterProblems() (all []health.Problem) {
	for _, m := range s.Managers() {
		problems := s.problemsOf(m)
		for i := range problems {
			problems[i].Cluster = problems[i].Cluster && m == s.Cluster()
		}
		all = append(all, problems...)
	}
	return all
}

func (s *Pools) problemsOf(m *clusterpool.Manager) (all []health.Problem) {
	add := func(p health.Problem) { all = append(all, p) }
	state := m.State()
	for _, name := range slices.Sorted(maps.Keys(state.Pools)) {
		p := s.SlabPool(name)
		if p == nil || s.Manager(name) != m {
			add(health.Criticalf(health.PoolUnreachable, "pool "+name, "the cluster pool %s is hidden by a pool of that name in this node's ringo.yaml", name))
			continue
		}
		if state.Pools[name].Adopting {
			add(health.Warningf(health.PoolUnreachable, "pool "+name, "the adoption of the cluster pool %s is not complete", name).OfCluster())
		} else if size, free := p.Space(); size > 0 {
			if problem := Shortage(size, free); problem.Kind != "" {
				add(OfPool(name, problem).OfCluster())
			}
		}
		for _, l := range state.LUNsOf(name) {
			all = append(all, lunProblems(m, state, l)...)
		}
		irregular := m.Irregular(state, name)
		all = append(all, damageProblems(state, name, irregular)...)
		if degraded := Degraded(m, name); len(degraded) > 0 {
			add(health.Criticalf(health.MirrorDegraded, "pool "+name, "%d volumes of pool %s have fewer current copies than they should, such as %s", len(degraded), name, degraded[0].Name).OfCluster())
		}
		for _, v := range irregular {
			if len(v.Unreadable) > 0 && v.Listed() {
				add(health.Criticalf(health.MirrorDegraded, "volume "+v.FullName(), "the volume %s has sectors that could not be read for its copies; restore the files that fail, or the disk", v.FullName()).OfCluster())
			}
		}
	}
	return all
}

// Degraded returns the mirrored volumes of a pool that lack a current copy, or have one on an unreachable LUN.
func Degraded(m *clusterpool.Manager, pool string) []*catalog.Volume {
	if m == nil {
		return nil
	}
	s := m.State()
	suspects := m.Irregular(s, pool)
	if m.HasFailedLUN(s) {
		suspects = s.VolumesOf(pool)
	}
	return slices.DeleteFunc(suspects, func(v *catalog.Volume) bool {
		return !v.Listed() || v.Incomplete || v.Copies == 1 || m.AvailableCopies(v) >= v.Copies
	})
}

// Copies returns the highest number of copies that any of the volumes should have. It is 0 if all are in plain pools.
func (s *Pools) Copies(volumes ...string) (most int) {
	for _, full := range volumes {
		if p := s.SlabPool(full); p != nil {
			_, name, _ := strings.Cut(full, "/")
			if v, _, err := p.Find(name); err == nil {
				most = max(most, v.Copies)
			}
		}
	}
	return most
}
