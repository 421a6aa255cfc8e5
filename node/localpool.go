package node

import (
	"errors"
	"fmt"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/config/settings"
	"ringo/node/errdefs"
	"ringo/node/storage"
	"ringo/node/storage/hostdisk"
	"ringo/storage/clusterpool"
	"ringo/storage/localpool"
)

// NewPoolDisks describes some disks or partitions for a local pool. It refuses one that anything in ringo.yaml uses. No
// two may lie on the same disk, nor on a disk that the pool has already. pool may be nil.
func (n *Node) NewPoolDisks(pool *localpool.Pool, names []string, erase bool) (all []clusterpool.NewLUN, err error) {
	tx := n.Config.Lock()
	b, vms := tx.Bundle(), n.VMs.DiskUsers(tx)
	tx.Unlock()
	onDisk := map[string]string{}
	if pool != nil {
		for _, l := range pool.Manager.State().LUNs {
			if at, err := n.Disks.Find(l.Name); err == nil && pool.Manager.Route(l.ID).Ready {
				onDisk[at.Host().Name] = l.Name
			}
		}
	}
	for _, name := range names {
		at, err := n.Disks.Find(name)
		if err == nil {
			err = n.Disks.CheckUnused(name, b.Pools, vms)
		}
		if err != nil {
			return nil, err
		}
		if swap := b.Node.Swap; swap != nil && n.Disks.Overlaps(at, swap.Device) {
			return nil, fmt.Errorf("%w: node.swap has %s in ringo.yaml", errdefs.ErrInUse, name)
		}
		if other := onDisk[at.Host().Name]; other == name {
			return nil, errcode.Invalid.Errorf("a pool can have %s only once", name)
		} else if other != "" {
			return nil, errcode.Invalid.Errorf("%s and %s lie on the same disk, which a pool can have only once", other, name)
		}
		if erase {
			d, err := n.Disks.OpenToErase(at, "a new pool", n.Pools.ClusterHas)
			if err != nil {
				return nil, err
			}
			_ = d.Close() // nothing was written
		}
		onDisk[at.Host().Name] = name
		all = append(all, clusterpool.NewLUN{Name: at.String(), Local: true, Erase: erase})
	}
	return all, nil
}

// CheckEmpty refuses disks that hold data.
func (n *Node) CheckEmpty(disks []clusterpool.NewLUN) error {
	for _, disk := range disks {
		at, d, err := n.Disks.OpenLUN(disk.Name, 0, "a new pool")
		if err != nil {
			return err
		}
		if err = errors.Join(hostdisk.CheckEmpty(d), d.Close()); err == nil {
			continue
		}
		if h, none := at.SlabHeader(); none == nil {
			return errcode.WithRemedy(fmt.Errorf("%s: %w: it was in the pool %q", disk.Name, hostdisk.ErrNotEmpty, h.PoolName), remedy.AdoptPool)
		}
		return fmt.Errorf("%s: %w", disk.Name, err)
	}
	return nil
}

// CheckNotInCluster refuses to adopt a disk into a local pool that the node's cluster may have, or whose volumes
// would get another sector size.
func (n *Node) CheckNotInCluster(disk string) error {
	at, err := n.Disks.Find(disk)
	if err != nil {
		return err
	}
	h, err := at.SlabHeader()
	switch m := n.Pools.Cluster(); {
	case err != nil:
		return errcode.Invalid.Errorf("%s: %w", disk, err)
	case m != nil && m.MayHave(h):
		return fmt.Errorf("%w: %s is in the cluster pool %s", errdefs.ErrInUse, disk, h.PoolName)
	case at.Host().Info().Sector != 512 && !localpool.WasLocal(at.Peek):
		return errcode.Invalid.Errorf("%s has sectors of %d bytes, and a local pool has 512; adopt it as a cluster pool, as NODE:DISK", disk, at.Host().Info().Sector)
	}
	return nil
}

// DefinePool adds a local pool to ringo.yaml, replacing an unusable pool of the same name.
func (n *Node) DefinePool(d *storage.Draft) error {
	return d.Define(func() error {
		return n.Editor.Change(func(t *settings.Tree) error {
			if n.Pools.Manager(d.Name()) != nil || t.Has("pools", d.Name()) && n.Pools.Local(d.Name()) == nil {
				return errcode.Conflict.Errorf("a pool %s was made meanwhile; adopt the disks under another name", d.Name())
			}
			return t.Put("pools", d.Name(), fmt.Appendf(nil, "name: %q\nid: %q\n", d.Name(), d.ID()))
		})
	})
}

// CheckPoolUnnamed fails if ringo.yaml would be invalid without a pool.
func (n *Node) CheckPoolUnnamed(name string) error {
	t, err := settings.Read(n.Config.Bundle().Config())
	if err != nil {
		return err
	}
	t.Delete("pools", name)
	text, err := t.Text()
	if err == nil {
		_, err = n.Config.Bundle().With(text)
	}
	if err != nil {
		return fmt.Errorf("pool %s is %w in ringo.yaml: %v", name, errdefs.ErrInUse, err)
	}
	return nil
}

// UndefinePool takes a pool out of ringo.yaml.
func (n *Node) UndefinePool(name string) error {
	return n.Editor.Change(func(t *settings.Tree) error {
		t.Delete("pools", name)
		return nil
	})
}
