package clusterpool

import (
	"fmt"
	"strings"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/pool"
)

// Seal turns an unused volume into a template, which never changes and can have linked clones.
func (p *Pool) Seal(name string) error {
	v, err := p.findVolume(name)
	switch {
	case err != nil || v.Sealed:
		return err
	case v.Base != 0:
		return fmt.Errorf("%w: volume %s is a linked clone; make a template of a full copy of it", catalog.ErrInvalid, v.FullName())
	}
	o, err := p.manager.hold(v.ID, task, Definition{})
	if err != nil {
		return err
	}
	defer o.release()
	h, err := o.content.open("", writing, func() {})
	if err != nil || o.holder != task {
		if err == nil {
			_ = h.Close()
		}
		return inUse(p.manager.State().Volumes[v.ID])
	}
	defer h.Close()
	return o.change(catalog.Update{Seal: true}, func(*pool.Pool) error { return block.Sync(h) })
}

// Unseal makes a template writable again. It refuses while the template has linked clones, except for clones in the
// trash, which it deletes. It needs level 0.4.
func (p *Pool) Unseal(name string) error {
	v, err := p.findVolume(name)
	if err != nil || !v.Sealed {
		return err
	}
	if clones := p.LinkedClones(name); len(clones) > 0 {
		return fmt.Errorf("volume %s: %w by its linked clones %s", v.FullName(), pool.ErrInUse, strings.Join(clones, ", "))
	}
	for _, c := range p.manager.State().VolumesOf(p.name) {
		if c.Base == v.ID && c.Trashed != 0 && !c.Deleting {
			if err := p.manager.purge(c); err != nil {
				return err
			}
		}
	}
	return p.editAndStamp(v, catalog.Edit{Unseal: true})
}

// LinkedClones returns the linked clones of a volume as POOL/NAME. Clones in the trash are left out.
func (p *Pool) LinkedClones(name string) (all []string) {
	if v, err := p.findVolume(name); err == nil {
		for _, c := range p.manager.State().VolumesOf(p.name) {
			if c.Base == v.ID && c.Listed() {
				all = append(all, c.FullName())
			}
		}
	}
	return all
}
