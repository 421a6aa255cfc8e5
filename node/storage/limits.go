package storage

import (
	"fmt"

	"ringo/internal/release"
	"ringo/node/health"
	"ringo/storage/clusterpool"
	"ringo/storage/pool"
)

// allowsManyVolumes reports whether a plain pool may have more volumes than release 0.4 can read.
func (s *Pools) allowsManyVolumes() bool { return s.Level() >= release.Level05 }

// plain returns a plain pool that is open, or nil.
func (s *Pools) plain(name string) *pool.Pool {
	for _, p := range s.List() {
		if p.Name == name {
			open, _ := p.Use() // nil after an error
			return open
		}
	}
	return nil
}

// VolumeUsage returns how many volumes and snapshots a plain pool has, and may have. ok is false for any other pool.
func (s *Pools) VolumeUsage(name string) (used, limit int, ok bool) {
	p := s.plain(name)
	if p == nil {
		return 0, 0, false
	}
	u := p.Usage()
	return u.Volumes, u.VolumeLimit, true
}

// CheckRoom fails if a plain pool cannot take the volumes and snapshots that an operation is about to make. Each element
// of more stands for one of them, and is its pool's name or any POOL/NAME.
func (s *Pools) CheckRoom(more []string) error {
	counts := map[string]int{}
	for _, name := range more {
		counts[poolOf(name)]++
	}
	for name, n := range counts {
		if p := s.plain(name); p != nil {
			if err := p.CheckRoom(n); err != nil {
				return fmt.Errorf("pool %s: %w", name, err)
			}
		}
	}
	return nil
}

// LimitProblems lists the plain and local pools that will soon refuse volumes or snapshots, whatever space they have. It
// also lists the volumes in use on this node that will soon refuse snapshots.
func (s *Pools) LimitProblems() (all []health.Problem) {
	warn := func(name, limit, do string) {
		all = append(all, health.Warningf(health.Limit, "pool "+name, "the pool %s uses over 80 %% of %s; %s", name, limit, do))
	}
	const deleteOrMove = "delete snapshots or volumes, or move volumes to another pool"
	for _, p := range s.List() {
		open, err := p.Use()
		if err != nil {
			continue
		}
		switch u := open.Usage(); {
		case health.NearLimit(u.Volumes, u.VolumeLimit):
			warn(p.Name, fmt.Sprintf("its %d places for volumes and snapshots", u.VolumeLimit), deleteOrMove)
		case u.Snapshots > 0 && health.NearLimit(u.Runs, u.RunLimit):
			warn(p.Name, "the room for the maps of its volumes and snapshots", "delete snapshots, or copy a volume, which joins its pieces")
		}
	}
	for _, p := range s.Locals() {
		if open, err := p.Use(); err == nil && health.NearLimit(open.CatalogUsage()) {
			warn(p.Name, "its catalog of volumes and snapshots", deleteOrMove)
		}
	}
	for _, m := range s.Managers() {
		for _, v := range m.Held() {
			if health.NearLimit(len(v.Snapshots)+len(v.Embedded), clusterpool.MaxEntries) {
				const text = "the volume %s uses over 80 %% of its %d places for snapshots; delete some of them"
				all = append(all, health.Warningf(health.Limit, "volume "+v.FullName(), text, v.FullName(), clusterpool.MaxEntries))
			}
		}
	}
	return all
}
