package storage

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/node/admission"
	"ringo/node/errdefs"
	"ringo/storage/block"
	"ringo/storage/pool"
)

// Check refuses a list that lacks a pool with open volumes, or has it on another device. users names
// the VMs that have a volume, given as POOL/NAME.
func (s *Pools) Check(list []bundle.Pool, users func(volume string) []string) error {
	for _, p := range s.List() {
		open, err := p.Use()
		if err != nil || slices.ContainsFunc(list, p.is) {
			continue
		}
		var used []string
		for _, v := range open.Volumes() {
			if v.InUse {
				used = append(used, v.Name)
			}
		}
		if len(used) > 0 {
			return errOpenVolumes(p.Name, used, users)
		}
	}
	for _, p := range s.Locals() {
		if used := p.openVolumes(); len(used) > 0 && !slices.ContainsFunc(list, p.is) {
			return errOpenVolumes(p.Name, used, users)
		}
	}
	return nil
}

func errOpenVolumes(pool string, volumes []string, users func(volume string) []string) error {
	for i, v := range volumes {
		if vms := users(pool + "/" + v); len(vms) > 0 {
			volumes[i] = fmt.Sprintf("%s (VM %s)", v, strings.Join(vms, ", "))
		}
	}
	return fmt.Errorf("pool %s is %w: these volumes are open: %s", pool, errdefs.ErrInUse, strings.Join(volumes, ", "))
}

// Apply opens and closes pools to match a list. Calls must not overlap. A pool that cannot be opened is listed with its
// error. A pool that has come into use since Check stays until the next call.
func (s *Pools) Apply(list []bundle.Pool) error {
	return errors.Join(s.applyPlain(slices.DeleteFunc(slices.Clone(list), func(d bundle.Pool) bool { return d.ID != "" })), s.applyLocals(list))
}

func (s *Pools) applyPlain(list []bundle.Pool) (err error) {
	var kept, all []*Pool
	for _, p := range s.List() {
		if i := slices.IndexFunc(list, p.is); i >= 0 {
			kept = append(kept, p.named(list[i].Device))
			continue
		}
		failed := p.release()
		if errors.Is(failed, pool.ErrInUse) {
			kept = append(kept, p)
		}
		if failed != nil {
			err = errors.Join(err, fmt.Errorf("pool %s: %w", p.Name, failed))
		}
	}
	for _, d := range list {
		if i := slices.IndexFunc(kept, func(p *Pool) bool { return p.Name == d.Name }); i >= 0 {
			all = append(all, kept[i])
			kept = slices.Delete(kept, i, i+1)
			continue
		}
		p := &Pool{Name: d.Name, Device: d.Device, disks: s.disks, heap: s.memory.Account(admission.Pools), allowPartial: s.AllowsPartialExtents, allowMany: s.allowsManyVolumes}
		err = errors.Join(err, p.open(func(block.Disk) error { return nil }))
		all = append(all, p)
	}
	for i, p := range all {
		p.sector512.Store(list[i].Sector == 512)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = append(all, kept...)
	return err
}

// is reports whether a definition is the pool's, by whichever name of its device.
func (p *Pool) is(d bundle.Pool) bool {
	if d.Name != p.Name || d.ID != "" || d.Device == p.Device {
		return d.Name == p.Name && d.ID == ""
	}
	at, err := p.disks.Find(d.Device)
	p.mu.Lock()
	defer p.mu.Unlock()
	return err == nil && p.pool != nil && at.String() == p.at.String()
}

// named gives the pool under a name of its device. It is open if that is another one.
func (p *Pool) named(device string) *Pool {
	if device == p.Device {
		return p
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.disks.NotePool(p.Name, device, p.at, p.device)
	return &Pool{Name: p.Name, Device: device, disks: p.disks, heap: p.heap, allowPartial: p.allowPartial, allowMany: p.allowMany, pool: p.pool, device: p.device, at: p.at, on: p.on}
}

// release closes the pool and gives its device back.
func (p *Pool) release() (err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.pool != nil {
		if err = p.pool.Release(); errors.Is(err, pool.ErrInUse) {
			return err
		}
		err = errors.Join(err, p.device.Close())
	}
	p.pool, p.removed, p.err = nil, true, fmt.Errorf("%w: %s was removed", ErrNoPool, p.Name)
	return err
}
