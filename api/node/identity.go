package node

import (
	"crypto/rand"
	"maps"
	"slices"
	"strings"

	"ringo/storage/pool"
)

// identities tell VMs apart that have had the same name, for the sake of their snapshots. A
// name gets a new random ID whenever a VM is created or deleted while snapshots of that name
// may exist. A snapshot records the ID. A VM whose name has none owns all its snapshots.
type identities map[string]string

// identity is the ID of a VM, which may be empty.
func (n *Node) identity(vm string) string {
	k := n.defs.keeper
	if k == nil {
		return ""
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.identities[vm]
}

// renewed gives the identities as they are once VMs were created or deleted. The caller holds
// change.
func (n *Node) renewed(vms []string) identities {
	next := identities{}
	maps.Copy(next, n.defs.keeper.identities)
	for _, vm := range vms {
		if delete(next, vm); n.mayHaveSnapshots(vm) {
			next[vm] = rand.Text()
		}
	}
	return next
}

func (n *Node) mayHaveSnapshots(vm string) bool {
	return slices.ContainsFunc(n.Pools(), func(p *Pool) bool {
		open, err := p.Use()
		return err != nil || slices.ContainsFunc(open.Volumes(), func(v pool.Info) bool {
			_, ok := snapshotName(vm, v)
			return ok
		})
	})
}

// snapshotName gives the name of the snapshot of a VM that a volume holds.
func snapshotName(vm string, v pool.Info) (string, bool) {
	rest, ofVM := strings.CutPrefix(v.Name, vm+"@")
	name, is := strings.CutSuffix(rest, ending)
	return name, ofVM && is && v.Snapshot
}

// AdoptSnapshots gives a VM the snapshots of earlier VMs of its name.
func (n *Node) AdoptSnapshots(vm string) error {
	if _, err := n.VM(vm); err != nil {
		return err
	}
	n.defs.change.Lock()
	defer n.defs.change.Unlock()
	text, err := n.defs.tree.Text()
	if err != nil {
		return err
	}
	next := n.renewed(nil)
	delete(next, vm)
	return n.defs.keeper.save(text, nil, next)
}
