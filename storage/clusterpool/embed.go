package clusterpool

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/pool"
)

// A volume takes a slab for each copy, however small it is. An embedded volume takes an extent in the private pool of its
// host instead. It has the host's copies, and stays until the host is deleted for good. See catalog.Embedded.

const (
	// MaxEntries is how many snapshots and embedded volumes one volume holds. That is the limit of its private pool.
	MaxEntries = 1023
	// maxEmbeddedSize is the largest size of an embedded volume. It is read whole, and may be sent to a peer.
	maxEmbeddedSize = 1 << 20
	// maxEntriesToEmbed is the number of snapshots and embedded volumes at which a host takes no more of the latter. The
	// rest of its private pool's places are left to snapshots.
	maxEntriesToEmbed = 512
)

// isEmbedded reports whether the snapshot that Find has returned is an embedded volume. No snapshot's own name has an @.
func isEmbedded(snapshot string) bool { return strings.Contains(snapshot, "@") }

func infoOfEmbedded(e catalog.Embedded) pool.Info {
	return pool.Info{Name: e.Name, Size: e.Size, Used: e.Used, Snapshot: true}
}

// HostOf returns the name of the volume in which another is embedded, or "".
func (p *Pool) HostOf(name string) string {
	if host, _ := p.manager.State().FindEmbedded(p.name, name); host != nil {
		return host.Name
	}
	return ""
}

// MayHideEmbedded reports whether a volume may have embedded volumes that the catalog does not list. It has no owner then,
// and none has released it cleanly since an adoption or a crash.
func (p *Pool) MayHideEmbedded(name string) bool {
	v, err := p.findVolume(name)
	return err == nil && p.manager.isFinal() && v.Owner == "" && v.Stamped == (catalog.Stamp{})
}

// CanEmbed reports whether a host can take a volume of a name and a size.
func (p *Pool) CanEmbed(host, name string, size uint64) bool {
	v, err := p.findWritable(host)
	if err != nil || !p.manager.isFinal() {
		return false
	}
	looksLikeSnapshot := strings.HasPrefix(name, mainName+"@") // in the private pool
	return isEmbedded(name) && !looksLikeSnapshot && size <= maxEmbeddedSize && len(v.Snapshots)+len(v.Embedded) < maxEntriesToEmbed
}

// Embed is Keep for a volume that CanEmbed allows.
func (p *Pool) Embed(host, name string, size uint64, fill func(block.Disk) error) error {
	if _, _, absent := p.Find(name); absent == nil || p.manager.State().IsTaken(p.name, name) {
		return fmt.Errorf("volume %s/%s: %w", p.name, name, pool.ErrExists)
	}
	return p.embed(host, name, size, catalog.Update{}, fill)
}

// MoveInto embeds a volume that Keep has made, and frees its slabs. One entry of the log replaces it, so it is never
// missing. CanEmbed must allow it.
func (p *Pool) MoveInto(host, name string) error {
	v, err := p.findVolume(name)
	if err != nil {
		return err
	}
	d, err := p.Volume(name)
	if err != nil {
		return err
	}
	content, err := readTrimmed(d)
	if err = errors.Join(err, d.Close()); err != nil {
		return err
	}
	fill := func(d block.Disk) error { return writeTrimmed(d, content) }
	if err := p.embed(host, name, v.Size, catalog.Update{Replaces: v.ID}, fill); err != nil {
		return err
	}
	_ = p.manager.repair(v.ID, nil) // else the housekeeping frees it
	return nil
}

// embed makes an embedded volume, and reports it with more changes.
func (p *Pool) embed(host, name string, size uint64, u catalog.Update, fill func(block.Disk) error) error {
	m := p.manager
	v, err := p.findWritable(host)
	if err == nil && u.Replaces == 0 {
		err = p.makeRoomInCatalog()
	}
	if err != nil {
		return err
	}
	o, err := m.holdToWrite(v.ID)
	if err != nil {
		return err
	}
	defer o.release()
	o.embedding.Lock()
	defer o.embedding.Unlock()
	isListed := func() bool {
		in, _ := m.State().FindEmbedded(p.name, name)
		return in != nil && in.ID == v.ID
	}
	if o.content.pool.Has(name) && !o.withdraw(name, isListed) {
		return fmt.Errorf("volume %s/%s: %w", p.name, name, pool.ErrExists)
	}
	err = o.change(u, func(inner *pool.Pool) error {
		return inner.Keep(name, size, func(d block.Disk) error { return fillBlank(d, v.Base != 0, fill) })
	})
	switch {
	case isListed():
		return translate(err)
	case err == nil: // another node has taken the name meanwhile
		err = fmt.Errorf("volume %s/%s: %w", p.name, name, pool.ErrExists)
	}
	if u.Replaces == 0 {
		_ = o.change(catalog.Update{}, func(*pool.Pool) error { return o.content.deleteEmbedded(name) }) // else deleteUnlisted does
	} else {
		o.withdraw(name, isListed)
	}
	return translate(err)
}

// fillBlank calls fill with a disk of zeroes. In a linked clone's private pool, a new volume begins with the template's data.
func fillBlank(d block.Disk, hasBase bool, fill func(block.Disk) error) error {
	if hasBase {
		if err := block.Do(d, &block.Request{Op: block.WriteZeroes, Length: d.Info().Size, Unmap: true}); err != nil {
			return err
		}
	}
	return fill(d)
}

// withdraw deletes an embedded volume unless the catalog lists it, and reports whether it has. An earlier report may still
// be on its way, and may make this the only copy. So another report comes first, which voids that one. The caller holds
// embedding.
func (o *owned) withdraw(name string, isListed func() bool) bool {
	if o.report(catalog.Update{}) != nil || isListed() {
		return false
	}
	return o.change(catalog.Update{}, func(*pool.Pool) error { return o.content.deleteEmbedded(name) }) == nil
}

// deleteUnlisted deletes the embedded volumes that the catalog has left out, since others have their names. A crash can
// leave such a volume. It would be listed once its name is free, as if the other had come back.
func (o *owned) deleteUnlisted() {
	_, v, err := o.legs.owner()
	if err != nil || o.legs.isFrozen() || !o.hasReportedMoreThan(len(v.Embedded)) {
		return
	}
	o.embedding.Lock()
	defer o.embedding.Unlock()
	for _, e := range o.content.describe().Embedded {
		isListed := func() bool {
			s := o.manager.State()
			in, _ := s.FindEmbedded(v.Pool, e.Name)
			return in != nil && in.ID == v.ID || !s.IsTaken(v.Pool, e.Name) // the next whole report lists it then
		}
		if !isListed() {
			o.withdraw(e.Name, isListed)
		}
	}
}

func (o *owned) hasReportedMoreThan(embedded int) bool {
	o.reporting.Lock()
	defer o.reporting.Unlock()
	return len(o.reported.Embedded) > embedded
}

// deleteEmbedded deletes an embedded volume for good. Its host may be in the trash.
func (p *Pool) deleteEmbedded(host *catalog.Volume, name string) error {
	o, err := p.manager.hold(host.ID, task, Definition{})
	if err != nil {
		return err
	}
	defer o.release()
	return o.change(catalog.Update{}, func(*pool.Pool) error { return o.content.deleteEmbedded(name) })
}

// deleteEmbedded deletes a volume of the private pool. After a crash, the catalog may list one that is gone.
func (c *content) deleteEmbedded(name string) error {
	c.reading.Lock()
	defer c.reading.Unlock()
	if !c.pool.Has(name) {
		return nil
	}
	return c.pool.Delete(name)
}

// hasEmbedded reports whether a private pool has an embedded volume.
func hasEmbedded(inner *pool.Pool) bool {
	return slices.ContainsFunc(inner.Volumes(), func(v pool.Info) bool { return isEmbedded(v.Name) && !strings.HasPrefix(v.Name, mainName+"@") })
}
