package vm

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/hv"
	"ringo/internal/oplock"
	"ringo/node/storage"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
)

// clusterVolumes are the volumes of cluster pools that a VM has open for writing. A live migration
// does not copy them: the source freezes them, and an entry of the cluster log hands them over.
type clusterVolumes struct {
	mu   sync.Mutex // protects open
	open []clusterVolume

	opening oplock.Mutex // held while the NVRAM volume is opened; protects frozen
	frozen  bool
}

type clusterVolume struct {
	name string // POOL/NAME
	*clusterpool.Disk
	local bool // it is in a local pool, so a live migration copies it
}

func (c *clusterVolumes) list() []clusterVolume {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.open
}

func (c *clusterVolumes) each(f func(*clusterpool.Disk)) {
	for _, v := range c.list() {
		f(v.Disk)
	}
}

// add registers a volume until the handle is closed.
func (c *clusterVolumes) add(v clusterVolume) *block.Handle {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open = append(slices.Clip(c.open), v)
	return block.NewHandle(v.Disk, false, func() error {
		err := v.Close()
		c.mu.Lock()
		defer c.mu.Unlock()
		c.open = slices.DeleteFunc(slices.Clone(c.open), func(o clusterVolume) bool { return o == v })
		return err
	})
}

func (c *clusterVolumes) freeze(ctx context.Context) error {
	c.setFrozen(true)
	var disks []*clusterpool.Disk
	for _, v := range c.list() {
		if !v.local {
			disks = append(disks, v.Disk)
		}
	}
	return clusterpool.Freeze(ctx, disks)
}

func (c *clusterVolumes) thaw() {
	for _, v := range c.list() {
		if !v.local {
			v.Thaw()
		}
	}
	c.setFrozen(false)
}

func (c *clusterVolumes) setFrozen(frozen bool) {
	c.opening.Lock()
	defer c.opening.Unlock()
	c.frozen = frozen
}

// OpenNVRAMVolume calls open, and has a live migration hand the volume over with the VM's disks. It
// fails once these are frozen.
func (v *VM) OpenNVRAMVolume(open func() (*clusterpool.Disk, error)) (*block.Handle, error) {
	c := &v.backends.volumes
	c.opening.Lock()
	defer c.opening.Unlock()
	if c.frozen {
		return nil, hv.ErrMoving
	}
	d, err := open()
	if err != nil {
		return nil, err
	}
	return c.add(clusterVolume{name: clusterpool.NVRAMName(v.Name()), Disk: d}), nil
}

func (c *clusterVolumes) arrived() (err error) {
	c.each(func(d *clusterpool.Disk) { err = errors.Join(err, d.Arrived()) })
	return err
}

// waiting returns which volume holds its requests, and why; empty if none does.
func (c *clusterVolumes) waiting() string {
	for _, v := range c.list() {
		if why := v.Waiting(); why != nil {
			return advice.Sprintf("waits for its disk %s: %v", v.name, why)
		}
	}
	return ""
}

// InClusterPool reports whether a disk is a volume of a cluster pool.
func (m *Manager) InClusterPool(d bundle.Disk) bool {
	return d.Volume != "" && m.env.Storage.Pools().ClusterPool(d.Volume) != nil
}

// IsShared reports whether a disk is one that other nodes reach: a LUN, or a volume of a cluster pool.
func (m *Manager) IsShared(d bundle.Disk) bool { return d.SAN != "" || m.InClusterPool(d) }

// localHolder returns the holder for the volumes of a VM without HA.
func (s *Backends) localHolder() catalog.Holder {
	return catalog.VMHolder(catalog.LocalVM, s.vm.Key(), s.vm.Name())
}

// openClusterVolume opens a volume of a cluster pool for the VM.
func (s *Backends) openClusterVolume(p *clusterpool.Pool, b *bundle.Bundle, d *bundle.Disk, arriving bool) (*block.Handle, error) {
	_, name, _ := strings.Cut(d.Volume, "/")
	if d.ReadOnly {
		disk, err := p.OpenReadOnly(name)
		if err != nil {
			return nil, err
		}
		h := block.NewHandle(disk, true, disk.Close)
		if d.Format == bundle.FormatQcow2 {
			return storage.OpenQcow2(b, d, h, s.vm.heap)
		}
		return h, nil
	}
	if d.Format == bundle.FormatQcow2 {
		return nil, errcode.Conflict.Errorf("volume %s: a volume of a cluster pool is written as a raw disk only; upload the image without --format raw, which converts it", d.Volume)
	}
	var disk *clusterpool.Disk
	var err error
	holder, definition := s.vm.keeper().holder()
	if arriving {
		disk, err = p.OpenArriving(name, holder, definition)
	} else {
		disk, err = p.OpenForVM(name, holder, definition)
	}
	if err != nil {
		return nil, storage.ExplainAbsent(p, d.Volume, err)
	}
	return s.volumes.add(clusterVolume{name: d.Volume, Disk: disk}), nil
}

// openLocalVolume opens a volume of a local pool for the VM.
func (s *Backends) openLocalVolume(p *clusterpool.Pool, b *bundle.Bundle, d *bundle.Disk) (*block.Handle, error) {
	_, name, _ := strings.Cut(d.Volume, "/")
	var h *block.Handle
	if d.ReadOnly {
		disk, err := p.OpenReadOnly(name)
		if err != nil {
			return nil, storage.ExplainAbsent(p, d.Volume, err)
		}
		h = block.NewHandle(disk, true, disk.Close)
	} else {
		disk, err := p.OpenForVM(name, s.localHolder(), clusterpool.Definition{})
		if err != nil {
			return nil, storage.ExplainAbsent(p, d.Volume, err)
		}
		h = s.volumes.add(clusterVolume{name: d.Volume, Disk: disk, local: true})
	}
	s.env.Storage.Share(h, d.Volume, hostdisk.VMUser(s.vm.Name()))
	if d.Format == bundle.FormatQcow2 {
		return storage.OpenQcow2(b, d, h, s.vm.heap)
	}
	return h, nil
}
