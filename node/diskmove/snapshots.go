package diskmove

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"

	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/config/settings"
	"ringo/internal/release"
	"ringo/node/snapshot"
	"ringo/node/storage/chain"
	"ringo/node/vm"
	"ringo/storage/block"
	"ringo/storage/pool"
	"ringo/storage/relocate"
)

// A volume's snapshots and their checkpoints are copied before the volume itself. The change of the VM's definition is
// the commit point: from then on the copies are valid, and the originals are superseded.

// planSnapshots finds the snapshots that move with the disk, and refuses those that cannot.
func (m *Move) planSnapshots() error {
	from, pools := m.From, m.manager.Pools
	if m.manager.VMs.IsHibernated(m.name) {
		return vm.ErrHibernated(m.name, "move its disks")
	}
	all, err := m.manager.Snapshots.Checkpoints(m.name)
	if err != nil || from.SAN != "" || from.Device != "" {
		return err
	}
	if from.Volume != "" {
		all = slices.DeleteFunc(all, func(c snapshot.Checkpoint) bool {
			return c.About != nil && c.About.Volumes[from.Volume] == "" && (m.To.Volume == "" || !snapshot.Names(c.About, from.Volume))
		})
	}
	for _, c := range all {
		if err := c.Check(m.name); err != nil {
			return err
		}
	}
	if len(all) > 0 && (from.Volume == "" || m.To.Volume == "" || from.Format == bundle.FormatQcow2) {
		return fmt.Errorf("%w: it has snapshots, which move only from a raw volume to another volume, and a revert would take the VM back to %s; delete them first", vm.ErrCannotMove, from.Source())
	}
	m.checkpoints = all
	if len(all) == 0 {
		return nil
	}
	if pools.Cluster() != nil { // a member of an earlier release would list each snapshot twice
		if err := pools.Level().Require(release.Level04, "moving snapshots"); err != nil {
			return err
		}
	}
	if m.chain, err = chain.Plan(pools, from.Volume, m.To.Volume, snapshot.Parts(all, from.Volume)); err != nil {
		return err
	}
	p, _, err := pools.Volume(m.To.Volume)
	if err != nil {
		return err
	}
	if err := relocate.Check(m.Info(), block.Info{Size: m.Info().Size, Sector: p.Sector()}); err != nil {
		return err
	}
	for _, l := range m.chain.History {
		if name := path.Base(l.To); p.Has(name) {
			return fmt.Errorf("volume %s: %w", l.To, pool.ErrExists)
		} else if err := pool.CheckName(name); err != nil {
			return fmt.Errorf("%w: %s", vm.ErrCannotMove, advice.Text(err))
		}
	}
	return nil
}

// snapshotBytes estimates what copySnapshots copies.
func (m *Move) snapshotBytes() (n uint64) {
	for _, c := range m.checkpoints {
		n += c.Used
	}
	if m.chain != nil {
		n += m.chain.HistoryBytes()
	}
	return n
}

// copySnapshots copies the snapshots to the new volume. It creates the checkpoints first, so that the clean-up after a
// restart finds everything that was created.
func (m *Move) copySnapshots(ctx context.Context, progress func(done uint64)) error {
	snapshots, done := m.manager.Snapshots, uint64(0)
	counted := func(to relocate.Sink) relocate.Sink {
		return countingSink{to, func(n int) {
			done += uint64(n)
			progress(done)
		}}
	}
	why := snapshot.DiskOfLocalVM
	if m.vm.IsHA() {
		why = snapshot.DiskOfHAVM
	}
	for _, c := range m.checkpoints {
		moved, err := m.copyOf(c)
		name := ""
		if err == nil {
			name, err = snapshots.NameOf(m.name, moved)
		}
		if err == nil {
			err = snapshots.WriteCopy(name, moved, why, func(to relocate.Sink) error { return snapshots.SendCheckpoint(ctx, c.Volume, c.Size, counted(to)) })
		}
		if err != nil {
			return fmt.Errorf("snapshot %s: %w", c.Label.Name, err)
		}
	}
	_, err := m.chain.Build(m.manager.Pools, func(i int, to relocate.Sink) error { return m.chain.Send(ctx, m.manager.Pools, i, counted(to)) })
	return err
}

// copyOf describes the copy of a checkpoint, which refers to the new volume. A checkpoint in the old volume's pool
// moves to the new pool.
func (m *Move) copyOf(c snapshot.Checkpoint) (*snapshot.Copy, error) {
	from, to := m.From.Volume, m.To.Volume
	moved := &snapshot.Copy{Snapshot: c.Snapshot, Pool: snapshot.PoolOf(c.Volume), Size: c.Size, Volumes: maps.Clone(c.About.Volumes)}
	moved.VM, moved.ID = c.About.VM, m.vm.ID()
	if moved.Pool == snapshot.PoolOf(from) {
		moved.Pool = snapshot.PoolOf(to)
	}
	if part := moved.Volumes[from]; part != "" {
		moved.Volumes[to] = chain.SnapshotOf(to, part)
		delete(moved.Volumes, from)
	}
	text, err := settings.EditEntries([]byte(c.About.Definition), "disks", func(get func(string) string) map[string]string {
		if get("volume") != from {
			return nil
		}
		keys, name := map[string]string{"volume": to}, path.Base(from)
		if bus := bundle.DiskBus(get("bus")); get("serial") == "" && bus.TakesSerialOfBackend() && name != path.Base(to) {
			keys["serial"] = name[:min(len(name), bundle.MaxSerial)] // as in the VM's own definition
		}
		return keys
	})
	moved.Definition = string(text)
	return moved, err
}

type countingSink struct {
	relocate.Sink
	count func(n int)
}

func (s countingSink) Write(at uint64, p []byte) error {
	s.count(len(p))
	return s.Sink.Write(at, p)
}
