package snapshot

import (
	"errors"
	"strings"

	"ringo/node/storage"
	"ringo/storage/block"
	"ringo/storage/checkpoint"
	"ringo/storage/clusterpool"
	"ringo/storage/pool"
)

// write creates the checkpoint's volume, and then commits the snapshots of the disks. So a failure in
// between leaves a snapshot that is listed as lacking a part, and no part that belongs to nothing. fill
// captures the disks, and returns the state of vCPUs and devices.
func (t *taking) write(p storage.Store, volume string, fill func(*checkpoint.File) ([]byte, error)) error {
	volume, err := t.manager.keep(t.home.Name, p, volume, t.about.Size(), func(d block.Disk) error {
		f := checkpoint.New(d, t.about)
		state, err := fill(f)
		if err != nil {
			return err
		}
		return f.Finish(state)
	})
	if err != nil {
		for _, c := range t.captures {
			c.Drop()
		}
		return err
	}
	left, err := t.commit()
	if err != nil && !left {
		err = errors.Join(err, p.Delete(volume))
	}
	return err
}

// capture fixes the content of the VM's volumes while nobody writes to them.
func (t *taking) capture() error {
	t.captures = map[storage.Store]storage.Capture{}
	for p, list := range t.pairs {
		c, err := p.Capture(list...)
		if err != nil {
			return err
		}
		t.captures[p] = c
	}
	return nil
}

// commit makes the snapshots of all captures, or of none. The VM may run. After an error, left says that
// some of them may exist.
func (t *taking) commit() (left bool, err error) {
	var made []storage.Store
	for p, c := range t.captures {
		if err != nil {
			c.Drop()
		} else if err = c.Commit(); err == nil {
			made = append(made, p)
		} else {
			left = errors.Is(err, pool.ErrMayExist) || errors.Is(err, clusterpool.ErrUnavailable)
		}
	}
	for i := 0; i < len(made) && err != nil; i++ {
		for _, x := range t.pairs[made[i]] {
			if failed := made[i].Delete(x.Snapshot); failed != nil {
				left, err = true, errors.Join(err, failed)
			}
		}
	}
	return left, err
}

// keep makes the volume of a checkpoint in a pool, and returns its name: the usual one, unless a checkpoint of
// another VM has that.
func (m *Manager) keep(in string, p storage.Store, usual string, size uint64, fill func(block.Disk) error) (name string, err error) {
	for _, letter := range lastLetters {
		begun := false
		name = strings.TrimSuffix(usual, lastLetters[:1]) + string(letter)
		err = p.Keep(name, size, func(d block.Disk) error {
			begun = true
			m.forgetHeader(in + "/" + name) // of one that was deleted as a volume
			return fill(d)
		})
		if begun || !errors.Is(err, pool.ErrExists) || m.env.Pools.ClusterPool(in) == nil && !m.env.VMs.HasIDs() {
			break
		}
	}
	return name, err
}

// homeFor returns a pool in which a checkpoint gets as many copies as any of some volumes has.
func (m *Manager) homeFor(p storage.NamedStore, volumes []string) storage.NamedStore {
	if shared := m.env.Pools.SlabPool(p.Name); shared != nil {
		p.Store = mirroredStore{p.Store, shared, shared.CopiesFor(m.env.Pools.Copies(volumes...))}
	}
	return p
}

type mirroredStore struct {
	storage.Store
	shared *clusterpool.Pool
	copies int
}

// Keep implements storage.Store.
func (s mirroredStore) Keep(name string, size uint64, fill func(block.Disk) error) error {
	return s.shared.KeepWith(name, size, s.copies, fill)
}
