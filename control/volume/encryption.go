package volume

import (
	"fmt"
	"slices"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/storage/catalog"
)

// Unlock unlocks a pool on this node with its passphrase or its recovery key.
func (m *Manager) Unlock(pool, secret string) error {
	pools := m.node.Pools.Manager(pool)
	if pools == nil {
		if _, _, err := m.node.Pools.Volume(pool + "/"); err != nil {
			return err
		}
		return errcode.Invalid.New("pool "+pool+" is not encrypted", "")
	}
	return pools.Unlock(pool, secret)
}

// UnlockMethods lists the unlock methods of an encrypted pool.
func (m *Manager) UnlockMethods(pool string) (all []v1.UnlockMethod) {
	pools := m.node.Pools.Manager(pool)
	if pools == nil {
		return nil
	}
	s := pools.State()
	if s.Pools[pool].KeyID() == "" {
		return nil
	}
	for _, x := range s.Pools[pool].Encryption.Methods {
		method := v1.UnlockMethod{Kind: string(x.Kind), URL: x.URL, Thumbprint: x.Thumbprint}
		switch c, failed := m.cluster, pools.Keys().BindingError(x.ID); {
		case failed != nil:
			method.Warning = failed.Error()
		case x.Kind == catalog.BootDisk:
			method.Warning = m.bootDiskWarning(s.LUNsOf(pool), pools.Node())
		case x.Kind == catalog.Peers && c != nil && len(c.Nodes()) < 2:
			method.Warning = "it needs two nodes, and the cluster has one"
		}
		all = append(all, method)
	}
	return all
}

func (m *Manager) bootDiskWarning(luns []*catalog.LUN, self string) string {
	store := m.node.Config.Store()
	states := []string{store.Device()}
	if mirror := store.Mirror(); mirror != nil {
		for _, at := range mirror.Partitions() {
			states = append(states, at.String())
		}
	}
	beside := func(l *catalog.LUN) bool {
		return l.Node == self && slices.ContainsFunc(states, func(state string) bool { return m.node.Disks.OnSameDisk(l.Name, state) })
	}
	if i := slices.IndexFunc(luns, beside); i >= 0 {
		return fmt.Sprintf("node.state, which has the key, lies on the same disk as %s, so whoever has that disk can read the pool", luns[i])
	}
	return "it protects only against the loss of a data disk, not of the server"
}
