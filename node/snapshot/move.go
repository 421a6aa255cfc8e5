package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/internal/vmid"
	"ringo/node/storage"
	"ringo/storage/block"
	"ringo/storage/checkpoint"
	"ringo/storage/pool"
	"ringo/storage/relocate"
)

// Snapshots move with their VM or with one of its disks. A checkpoint never changes, so a move makes a copy that has
// the new names of the volumes. superseded.go decides which of the two counts while both exist.

// ErrMoving means that a snapshot cannot be deleted while it is being moved.
var ErrMoving = errcode.Conflict.New("its snapshots are being moved", "wait for the end of that, or cancel the task")

// Checkpoint describes the volume that has a snapshot's definition and memory.
type Checkpoint struct {
	Snapshot   string
	Label      Label
	Volume     string // POOL/NAME
	Size, Used uint64
	About      *checkpoint.About // nil if it cannot be read
	Problem    string
}

// Checkpoints lists the checkpoints of a VM's snapshots, the oldest first. It omits the bases of backups, which do not
// move: without its base, the next backup is a full one.
func (m *Manager) Checkpoints(vm string) (all []Checkpoint, err error) {
	list, err := m.List(vm)
	labels := m.allLabels(vm, list)
	for i, s := range list {
		if isBackup(s.Name) {
			continue
		}
		c := Checkpoint{Snapshot: s.Name, Label: labels[i], Volume: s.volume, Used: s.Takes, About: m.as(vm, s.about), Problem: s.Problem}
		if s.about != nil {
			c.Size = s.about.Size()
		}
		all = append(all, c)
	}
	return all, err
}

// Check returns why the snapshot cannot move, or nil.
func (c *Checkpoint) Check(vm string) error {
	if c.Problem == "" {
		return nil
	}
	err := errcode.Conflict.Errorf("its snapshot %s is incomplete: %s", c.Label.Name, c.Problem)
	return errcode.WithRemedy(err, remedy.DeleteSnapshot.ForItem(vm, c.Label.Name))
}

// Parts returns the snapshots of one volume, in the order of the checkpoints.
func Parts(all []Checkpoint, volume string) (parts []string) {
	for _, c := range all {
		if part := c.About.Volumes[volume]; part != "" {
			parts = append(parts, part)
		}
	}
	return parts
}

// BeginMove protects a VM's snapshots from deletion, by users or by the clean-up, until end is called.
func (m *Manager) BeginMove(vm string) (end func()) {
	done, move := m.jobs.begin(vm), new(int)
	m.moving.Store(move, vm)
	return func() {
		m.moving.Delete(move)
		done()
	}
}

func (m *Manager) isMoving(vm string) (is bool) {
	m.moving.Range(func(_, name any) bool {
		is = name == vm
		return !is
	})
	return is
}

// SendCheckpoint writes the content of a checkpoint to a sink.
func (m *Manager) SendCheckpoint(ctx context.Context, full string, size uint64, to relocate.Sink) error {
	p, name, err := m.env.Pools.Volume(full)
	if err != nil {
		return err
	}
	d, err := p.Volume(name)
	if err != nil {
		return fmt.Errorf("volume %s: %w", full, err)
	}
	return errors.Join(relocate.Send(ctx, d, 0, size, to), d.Close())
}

// SendWithMark is SendCheckpoint for a VM that migrates. The header gets the VM's present name and its mark, since a
// destination below level 0.5 goes by those.
func (m *Manager) SendWithMark(ctx context.Context, c *Checkpoint, mark vmid.Identity, to relocate.Sink) error {
	about := *c.About
	about.Identity, about.IsID = string(mark), false
	header, err := about.Header()
	if err != nil {
		return err
	}
	if err := m.SendCheckpoint(ctx, c.Volume, c.Size, to); err != nil {
		return err
	}
	return to.Write(0, header)
}

// Copy describes the copy of a checkpoint.
type Copy struct {
	Snapshot   string            `json:"snapshot"`
	Pool       string            `json:"pool"`
	Size       uint64            `json:"size"`
	Definition string            `json:"definition"`
	Volumes    map[string]string `json:"volumes,omitempty"`
	// VM and ID, if set, replace the name and the identity in the header. The node that writes the copy sets them.
	VM string  `json:"-"`
	ID vmid.ID `json:"-"`
}

// NameOf returns an unused POOL/NAME for the copy.
func (m *Manager) NameOf(vm string, c *Copy) (string, error) {
	usual := c.Pool + "/" + checkpointName(vm, c.Snapshot)
	if _, _, err := m.env.Pools.Volume(usual); err != nil {
		return "", err
	}
	for _, letter := range lastLetters {
		full := usual[:len(usual)-1] + string(letter)
		if _, taken := m.stat(full); !taken {
			return full, nil
		}
	}
	return "", fmt.Errorf("volume %s: %w", usual, pool.ErrExists)
}

// Destination says why a checkpoint is copied.
type Destination int

// The reasons.
const (
	DiskOfLocalVM Destination = iota // one of its volumes moves
	DiskOfHAVM
	ThisNode // its VM migrates here
)

// WriteCopy creates the copy of a checkpoint under a name. fill writes the content, as SendCheckpoint has sent it.
func (m *Manager) WriteCopy(full string, c *Copy, why Destination, fill func(relocate.Sink) error) error {
	p, name, err := m.env.Pools.Volume(full)
	if err != nil {
		return err
	}
	home := m.homeFor(storage.NamedStore{Name: c.Pool, Store: p}, slices.Collect(maps.Keys(c.Volumes)))
	return home.Keep(name, c.Size, func(d block.Disk) error {
		m.forgetHeader(full)
		if err := fill(&relocate.Updater{Disk: d}); err != nil {
			return err
		}
		f, err := checkpoint.Open(d)
		if err != nil {
			return err
		}
		f.VM = cmp.Or(c.VM, f.VM)
		if c.ID != "" {
			f.Identity, f.IsID = string(c.ID), true
		} else if !m.env.VMs.HasIDs() { // the VM may become an HA VM, which has no dormant ID
			f.IsID = false
		}
		f.Definition = c.Definition
		f.Volumes = c.Volumes
		f.Node = ""
		f.Renamed = checkpoint.Rename{}
		f.Moved = checkpoint.Move{Count: f.Moved.Count + 1}
		self := m.env.VMs.HA().Self()
		if why != DiskOfHAVM && m.env.Pools.ClusterPool(c.Pool) != nil {
			f.Node = self
			if why == ThisNode {
				f.Moved.To = self
			}
		}
		return f.WriteHeader()
	})
}

// Strangers returns the checkpoints on this node that a VM without an identity would mistake for its own, apart from
// the ones in except.
func (m *Manager) Strangers(vm string, except []string) (all []string) {
	for _, c := range m.checkpoints() {
		if c.vm == vm && !isBackup(c.name) && !slices.Contains(except, c.full()) && m.isOfThisNode(c) {
			all = append(all, c.full())
		}
	}
	return all
}

// Claimed returns the checkpoints on this node that an arriving VM would own by its claim alone, apart from the ones in
// except. They are those of a deleted VM, or of a VM that had the same name when the two got their IDs.
func (m *Manager) Claimed(x vmid.Identity, except []string) (all []string) {
	if !x.IsUnmarked() {
		return nil
	}
	for _, c := range m.checkpointsUnder(x.Claim().Name) {
		if _, named := nameIn(x.Claim().Name, c.Info); !named || slices.Contains(except, c.full()) || !m.isOfThisNode(c) {
			continue
		}
		if isBackup(c.name) && m.env.Pools.ClusterPool(c.pool.Name) != nil { // it may be the VM's own, from an earlier stay
			continue
		}
		if a, err := m.header(c.pool, c.full(), c.Name); err == nil && !a.IsID {
			all = append(all, c.full())
		}
	}
	return all
}

// isOfThisNode reports whether a checkpoint lies in a pool of this node, or was taken of a local VM of this node.
func (m *Manager) isOfThisNode(c listed) bool {
	if m.env.Pools.ClusterPool(c.pool.Name) == nil {
		return true
	}
	a, err := m.header(c.pool, c.full(), c.Name)
	return err == nil && a.Node == m.env.VMs.HA().Self() && a.Moved.To == ""
}

// DeleteBases deletes some bases of a VM's backups. lost gets the volumes and the checkpoint of each base, and returns
// true to delete it. A base that a backup is reading stays.
func (m *Manager) DeleteBases(vm string, lost func(volumes []string) bool) {
	all, _ := m.List(vm)
	for _, s := range all {
		if _, open := m.exporting.Load(s.Name); open || !isBackup(s.Name) || s.about == nil {
			continue
		}
		if lost(append(slices.Collect(maps.Keys(s.about.Volumes)), s.volume)) {
			if err := m.remove(s.volume); err != nil {
				m.env.Log.Warnf("VM %s: its snapshot %s stays: %v", vm, s.Name, err)
			}
		}
	}
}

// PoolOf returns the first part of POOL/NAME.
func PoolOf(volume string) string {
	name, _, _ := strings.Cut(volume, "/")
	return name
}
