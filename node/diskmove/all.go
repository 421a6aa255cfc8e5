package diskmove

import (
	"context"
	"fmt"
	"path"

	"ringo/api/errcode"
	"ringo/node/snapshot"
)

// StorageMove is a planned move of all of a VM's volumes to one pool, one at a time. Run carries it out, and Close
// releases it.
type StorageMove struct {
	manager    *Manager
	name, pool string
	options    Options // of each move, without its volume
	disks      []int
	size       uint64
	unpin      func()
}

// PlanAll plans the move of each volume that is not in the pool yet. o must not name a destination volume.
func (m *Manager) PlanAll(name, pool string, o Options) (*StorageMove, error) {
	if _, _, err := m.Pools.Volume(pool + "/"); err != nil {
		return nil, err
	}
	v, unpin, err := m.find(name)
	if err != nil {
		return nil, err
	}
	s := &StorageMove{manager: m, name: name, pool: pool, options: o, unpin: unpin}
	v.ApplyPending()
	for i, k := range v.Latest().Disks {
		if k.Volume == "" || snapshot.PoolOf(k.Volume) == pool {
			continue
		}
		move, err := s.plan(i)
		if err != nil {
			s.Close()
			return nil, err
		}
		s.disks, s.size = append(s.disks, i), s.size+move.Size()
		move.Close()
	}
	if len(s.disks) == 0 {
		s.Close()
		return nil, errcode.Conflict.Errorf("VM %s has no volume outside the pool %s", name, pool)
	}
	return s, nil
}

// plan plans the move of one disk. The volume keeps its name, unless that name is taken in the pool.
func (s *StorageMove) plan(disk int) (*Move, error) {
	m := s.manager
	v, err := m.VMs.Find(s.name)
	if err != nil {
		return nil, err
	}
	p, _, err := m.Pools.Volume(s.pool + "/")
	if err != nil {
		return nil, err
	}
	disks := v.Latest().Disks
	if disk >= len(disks) || disks[disk].Volume == "" {
		return nil, errcode.Conflict.Errorf("VM %s: its disk %d was changed meanwhile; try again", s.name, disk)
	}
	usual, users := path.Base(disks[disk].Volume), m.VMs.VolumeUsers()
	name := usual
	for n := 2; p.Has(name) || len(users[s.pool+"/"+name]) > 0; n++ {
		name = fmt.Sprintf("%s-%d", usual, n)
	}
	o := s.options
	o.Volume = s.pool + "/" + name
	return m.Plan(s.name, disk, o)
}

// Size returns the total bytes that Run reports as progress.
func (s *StorageMove) Size() uint64 { return s.size }

// Close ends the move.
func (s *StorageMove) Close() { s.unpin() }

// Run moves the volumes. Those that have moved before an error stay in the new pool.
func (s *StorageMove) Run(ctx context.Context, progress func(done, total uint64)) error {
	defer s.Close()
	before := uint64(0)
	for moved, disk := range s.disks {
		move, err := s.plan(disk)
		if err == nil {
			size := move.Size()
			err = move.Run(ctx, func(done, _ uint64) { progress(min(before+done, s.size), s.size) })
			before += size
		}
		if err != nil && moved > 0 {
			return fmt.Errorf("%d of %d volumes have moved, and the same command moves the others: %w", moved, len(s.disks), err)
		} else if err != nil {
			return err
		}
	}
	return nil
}
