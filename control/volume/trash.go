package volume

import (
	"strings"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/node/storage"
	"ringo/storage/pool"
)

// Trash lists what can be restored, the oldest of each pool first.
func (m *Manager) Trash() (all []v1.Trashed) {
	for _, p := range m.node.Pools.Stores() {
		for _, x := range p.Trash() {
			all = append(all, v1.Trashed{
				ID: p.Name + "/" + x.ID, Name: p.Name + "/" + x.Name, Size: x.Size, Used: x.Used,
				Shrunk: x.Shrunk, Since: x.Since, Expires: x.Since.Add(pool.Retention),
			})
		}
	}
	return all
}

// Restore makes the volume full of the trash entry POOL/ID.
func (m *Manager) Restore(entry, full string) error {
	from, id, err := m.node.Pools.Volume(entry)
	if err != nil {
		return err
	}
	return m.change(full, nil, func(to storage.Store, name string) error {
		if err := m.Vacant(full); err != nil {
			return err
		}
		if to != from {
			return errcode.Invalid.New("name: a volume is restored in its own pool", "give a name that begins with "+strings.TrimSuffix(entry, id))
		}
		return from.Restore(id, name)
	})
}
