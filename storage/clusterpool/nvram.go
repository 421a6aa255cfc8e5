package clusterpool

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/slab"
	"ringo/storage/pool"
	"ringo/storage/ram"
)

// nvramPrefix begins the name of a volume with the NVRAM of an HA VM. No user can give such a name, and
// a Pool neither lists nor finds it.
const nvramPrefix = "_nvram-"

// NVRAMName returns the name of a VM's NVRAM volume.
func NVRAMName(vm string) string { return nvramPrefix + vm }

func isNVRAM(name string) bool { return strings.HasPrefix(name, nvramPrefix) }

// CreateNVRAM makes the NVRAM volume of a VM, with the copies of a disk and in its domains. fill writes
// the content. The volume is deleted unless commit completes it in the catalog.
func (m *Manager) CreateNVRAM(vm string, disk *catalog.Volume, size uint64, fill func(block.Disk) error, commit func(catalog.ID) error) error {
	s := m.State()
	var avoid []string
	for _, d := range s.Domains(disk.Pool) {
		if !disk.HasCurrentLegIn(d.Name) {
			avoid = append(avoid, d.Name)
		}
	}
	d := catalog.Description{Name: NVRAMName(vm), Size: size, Copies: min(disk.Copies, s.MostCopies(disk.Pool))}
	return (&Pool{m, disk.Pool}).make(d, func(o *owned) error {
		inner := o.content.pool
		if err := inner.Create(mainName, size); err != nil {
			return err
		}
		v, err := inner.Volume(mainName)
		if err != nil {
			return err
		}
		defer v.Close()
		// All of it is allocated now, so that a full pool fails no later write.
		if err := block.WriteAt(v, slices.Repeat([]byte{0xFF}, int(size)), 0); err != nil {
			return err
		}
		if err := fill(v); err != nil {
			return err
		}
		if err := o.legs.stamper.complete(); err != nil {
			return err
		}
		return commit(o.legs.id)
	}, avoid...)
}

func (m *Manager) findNVRAM(id catalog.ID) (*Pool, *catalog.Volume, error) {
	v := m.State().Volumes[id]
	if v == nil || !v.Listed() || v.Incomplete {
		return nil, nil, fmt.Errorf("%w: its NVRAM volume", pool.ErrAbsent)
	}
	return &Pool{m, v.Pool}, v, nil
}

// OpenNVRAM opens an NVRAM volume for the HA VM that this node owns, and repairs a copy that is damaged.
func (m *Manager) OpenNVRAM(id catalog.ID, key, name string) (*Disk, error) {
	p, v, err := m.findNVRAM(id)
	if err != nil {
		return nil, err
	}
	d, err := p.openForVM(v, catalog.VMHolder(catalog.HAVM, key, name), Definition{})
	if err != nil {
		return nil, err
	}
	defer time.AfterFunc(m.openTimeout(), d.Sever).Stop() // no VM has the disk yet that could sever it if it hangs
	if content := d.owned.legs.compareNVRAM(); content != nil {
		if err := errors.Join(block.WriteAt(d, content, 0), block.Sync(d)); err != nil {
			return nil, errors.Join(fmt.Errorf("volume %s: %w", v.FullName(), err), d.Close())
		}
	}
	return d, nil
}

// ReadNVRAM opens an NVRAM volume that no VM holds. What was read is valid only if closing it succeeds.
func (m *Manager) ReadNVRAM(id catalog.ID) (block.Disk, error) {
	if _, _, err := m.findNVRAM(id); err != nil {
		return nil, err
	}
	h, err := m.openShared(id, "", true)
	if err != nil {
		return nil, err
	}
	m.mu.Lock()
	r := m.shared[id]
	m.mu.Unlock()
	if r == nil { // it was revoked; closing h reports that
		return h, nil
	}
	if content := r.legs.compareNVRAM(); content != nil {
		return block.NewHandle(ram.NewBytes(content, true), true, h.Close), nil
	}
	return h, nil
}

// SalvageNVRAM lets read have a stale copy of an NVRAM volume whose current ones are unreachable.
func (m *Manager) SalvageNVRAM(v *catalog.Volume, read func(block.Disk) error) error {
	if m.AvailableCopies(v) > 0 {
		return fmt.Errorf("%w: volume %s has a current copy", catalog.ErrInvalid, v.FullName())
	}
	return m.readStale(v, func(source block.Disk, valid func() error) error {
		if err := read(source); err != nil {
			return err
		}
		return valid()
	})
}

// RenameNVRAM renames an NVRAM volume that belongs to no VM, so that its name is free. It returns the name under which
// a VM can claim the volume afterwards.
func (m *Manager) RenameNVRAM(id catalog.ID) (vm string, err error) {
	_, v, err := m.findNVRAM(id)
	if err != nil {
		return "", err
	}
	name := uniqueName(v)
	vm, _ = NVRAMOwner(name)
	return vm, m.edit(v, catalog.Edit{Restore: name})
}

// renameOlderNVRAM handles several NVRAM volumes with the same name. The newest usable one keeps the name. The others
// are renamed, and returned in older. A name is reused only after its volume was deleted or renamed, so the older
// headers are on a LUN that has missed this change.
func renameOlderNVRAM(found []slab.Found) (older map[catalog.ID]bool, warnings []string) {
	newest := map[string]slab.Generation{}
	for _, f := range found {
		if isNVRAM(f.Name) && f.Damage == nil && f.Generation.Compare(newest[f.Name]) > 0 {
			newest[f.Name] = f.Generation
		}
	}
	older = map[catalog.ID]bool{}
	for i := range found {
		if f := &found[i]; f.Generation.Compare(newest[f.Name]) < 0 {
			vm, _ := NVRAMOwner(f.Name)
			older[f.ID], f.Name = true, uniqueName(&f.Volume)
			if f.Damage == nil {
				warnings = append(warnings, fmt.Sprintf("VM %s gets the newest of several NVRAM volumes; an older one is %s now", vm, f.Name))
			}
		}
	}
	return older, warnings
}

// NVRAMOwner is the inverse of NVRAMName.
func NVRAMOwner(volume string) (vm string, ok bool) { return strings.CutPrefix(volume, nvramPrefix) }
