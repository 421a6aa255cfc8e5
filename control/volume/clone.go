package volume

import (
	"context"
	"strings"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/task"
	"ringo/internal/background"
	"ringo/node/storage"
	"ringo/storage/clusterpool"
	"ringo/storage/pool"
)

// Clone copies a volume. In its own pool a template gets a linked clone, unless to.Full is set.
func (m *Manager) Clone(ctx context.Context, from string, to v1.VolumeClone) error {
	if _, err := m.checkCopy(from, to.Name); err != nil {
		return err
	}
	if err := m.checkDecrypt(from, to); err != nil {
		return err
	}
	return m.clone(from, to, func(uint64) error { return ctx.Err() })
}

// StartClone starts a task that clones a volume.
func (m *Manager) StartClone(user, from string, to v1.VolumeClone) (*task.Task, error) {
	if err := m.checkDecrypt(from, to); err != nil {
		return nil, err
	}
	return m.startCopy(user, "clone", from, to.Name, func(progress func(uint64) error) error { return m.clone(from, to, progress) })
}

func (m *Manager) checkDecrypt(from string, to v1.VolumeClone) error {
	if to.Decrypt {
		return nil
	}
	return m.node.Pools.CheckStaysEncrypted(from, to.Name)
}

func (m *Manager) clone(from string, to v1.VolumeClone, progress func(uint64) error) error {
	defer m.changed(to.Name)
	kind := storage.LinkedIfTemplate
	if to.Full {
		kind = storage.Full
	}
	return m.node.Pools.CopyVolume(from, to.Name, kind, pool.CopyOptions{Progress: progress})
}

// StartSalvage starts a task that creates a new volume from a stale or damaged copy of a volume.
func (m *Manager) StartSalvage(user, from string, s v1.Salvage) (*task.Task, error) {
	to := s.Name
	p, err := m.clusterPool(from, "stale copies")
	if err != nil {
		return nil, err
	}
	poolName, name, _ := strings.Cut(from, "/")
	if vm, ok := clusterpool.NVRAMOwner(name); ok && !s.Unverified {
		return m.salvageNVRAM(user, vm, from, to)
	}
	saved, ok := strings.CutPrefix(to, poolName+"/")
	if !ok {
		return nil, errcode.Invalid.New("name: a volume is salvaged in its own pool", "give a name that begins with "+poolName+"/")
	}
	salvage := p.Salvage
	if s.Unverified {
		salvage = p.SalvageUnverified
	}
	return m.startCopy(user, "salvage", from, to, func(progress func(uint64) error) error { return salvage(name, saved, progress) })
}

// salvageNVRAM replaces an NVRAM volume by its stale copy, since no other volume may get its content.
func (m *Manager) salvageNVRAM(user, vm, from, to string) (*task.Task, error) {
	if to != from {
		return nil, errcode.Invalid.New("name: an NVRAM volume is salvaged in place", "give "+from+" twice")
	}
	return m.tasks.Start(user, "salvage "+from, 0, func(ctx context.Context, _ *task.Task) error { return m.cluster.SalvageNVRAM(ctx, vm) })
}

// checkCopy returns the source of a copy, unless the name of the new volume is taken.
func (m *Manager) checkCopy(from, to string) (v1.Volume, error) {
	v, err := m.Find(from)
	if err != nil {
		return v, err
	}
	return v, m.Vacant(to)
}

// startCopy runs a copy as a task. It reports the bytes of each step to progress.
func (m *Manager) startCopy(user, verb, from, to string, run func(progress func(uint64) error) error) (*task.Task, error) {
	v, err := m.checkCopy(from, to)
	if err != nil {
		return nil, err
	}
	return m.tasks.Start(user, verb+" "+from+" to "+to, v.Used, func(ctx context.Context, t *task.Task) error {
		defer background.Enter()()
		done, total := uint64(0), v.Used
		return run(func(n uint64) error {
			done += n
			if done > total { // a template's data is read too, and is not in v.Used
				total = max(v.Size, done)
			}
			t.Progress(done, total)
			return ctx.Err()
		})
	})
}
