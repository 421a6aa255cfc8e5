package migrations

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/control/cluster/peers"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/control/version"
	"ringo/node/migration"
	"ringo/node/storage"
	"ringo/node/store"
)

// StartClone starts a task that clones a VM. A clone for another node is created on this node, and then migrated.
func (m *Manager) StartClone(u users.User, name string, to v1.Clone, pre version.Precondition) (*task.Task, error) {
	o, err := optionsOf(v1.Move{To: to.To, Networks: to.Networks, Decrypt: to.Decrypt})
	if err != nil {
		return nil, err
	}
	if err := m.Locator.CheckNameFree(context.Background(), to.Name); err != nil {
		return nil, err
	}
	if member, _ := peers.FindMember(m.Cluster.Member, to.To); to.To == "" || member != "" && member == m.Cluster.Self {
		if len(o.Networks) > 0 {
			return nil, errcode.Invalid.Suggest("networks are those of another node, and none is named", remedy.CreateFromTemplate)
		}
		return m.VMs.StartClone(u, name, to, pre, nil)
	}
	if to.Pool != "" && m.Node.Pools.ClusterPool(to.Pool) == nil {
		o.Pools = migration.Mapping{"": to.Pool}
		if to.Pool, err = m.interimPool(name, to.Decrypt); err != nil {
			return nil, err
		}
	}
	return m.VMs.StartClone(u, name, to, pre, func(ctx context.Context, t *task.Task, volumes []string) error {
		o.Progress = t.Progress
		return m.migrateClone(ctx, u, to.Name, volumes, o)
	})
}

// interimPool chooses a local pool on this node for a clone that is bound for a local pool on another node. It
// returns "" if the original's own pools are suitable.
func (m *Manager) interimPool(name string, decrypt bool) (string, error) {
	d := m.Node.VMs.Stored(name)
	if d == nil || !slices.ContainsFunc(d.Disks, m.Node.VMs.InClusterPool) {
		return "", nil
	}
	best, most, encrypted := "", uint64(0), !decrypt && m.Node.Pools.EncryptedPoolOf(d.Volumes()) != ""
	for _, p := range m.Node.Pools.Stores() {
		if _, free := p.Space(); m.Node.Pools.ClusterPool(p.Name) == nil && free > most && (!encrypted || m.Node.Pools.Encrypted(p.Name)) {
			best, most = p.Name, free
		}
	}
	if best == "" && encrypted {
		return "", fmt.Errorf("the clone is made on this node first, which has no encrypted local pool: %w", storage.ErrDecrypts)
	}
	if best == "" {
		return "", errcode.Conflict.Suggest("the clone is made on this node first, which has no local pool for it", remedy.CloneThenMove)
	}
	return best, nil
}

// migrateClone migrates a new clone to its node. If that fails, it deletes the clone and its volumes.
func (m *Manager) migrateClone(ctx context.Context, u users.User, name string, volumes []string, o migration.Options) error {
	v, err := m.Node.VMs.Find(name)
	if err != nil {
		return err
	}
	if err = m.Migrate(ctx, u, v, "", o); err == nil {
		return nil
	}
	if here, _ := m.Node.VMs.Find(name); here != v || v.Busy() != nil { // the clone has left this node, or may have
		return err
	}
	left := m.Node.Editor.Delete(name, store.Any)
	if left == nil {
		left = m.Node.Pools.DeleteVolumes(volumes)
	}
	return errors.Join(fmt.Errorf("the clone %s cannot go to %s: %w", name, o.To, err), left)
}
