package node

import (
	"cmp"
	"reflect"
	"slices"

	"ringo/api/bundle"
	"ringo/config/levels"
	"ringo/internal/release"
	"ringo/node/log"
	"ringo/node/store"
)

// check refuses a changed ringo.yaml that takes away a network, a pool, a SAN or a share that is in use, or
// that needs a higher level.
func (n *Node) check(tx store.Tx, next *bundle.Bundle) error {
	last := tx.Bundle()
	if n.CanGoBack() { // a store that cannot be read refuses all changes
		if err := levels.Added(last.Config(), next.Config()).Check(n.Level()); err != nil {
			return err
		}
		if n.Networks.AddsVLANNetwork(next.Networks) { // it may have only keys of earlier releases
			if err := n.Level().Require(release.Level04, "a network that is a VLAN"); err != nil {
				return err
			}
		}
	}
	var networks, pools error
	if !reflect.DeepEqual(last.Networks, next.Networks) {
		networks = n.Rollback.Check(next.Networks)
	}
	if !slices.Equal(last.Pools, next.Pools) {
		pools = n.Pools.Check(next.Pools, func(volume string) (vms []string) {
			for _, v := range n.VMs.DiskUsers(tx) {
				if slices.Contains(v.Volumes(), volume) && !slices.Contains(vms, v.Name) {
					vms = append(vms, v.Name)
				}
			}
			return vms
		})
	}
	return cmp.Or(networks, pools, n.SAN.Check(next), n.Shares.Check(next), n.checkPCI(tx, next))
}

// extend applies a changed ringo.yaml, except for its VMs.
func (n *Node) extend(last, next *store.Draft) {
	if !reflect.DeepEqual(last.Bundle.Networks, next.Bundle.Networks) {
		n.Rollback.Apply(last, next)
	}
	n.Networks.SetFirewall(next.Bundle)
	n.Networks.SetNAT(next.Bundle)
	if !reflect.DeepEqual(last.Bundle.SANs, next.Bundle.SANs) || !slices.Equal(last.Bundle.Shares, next.Bundle.Shares) {
		n.claimLUNs(next.Bundle)
		n.Shares.Apply()
		n.SAN.Apply()
	}
	if err := n.Pools.Apply(next.Bundle.Pools); err != nil {
		n.Log.Errorf("%v", err)
	}
	n.Log.SetLevel(log.ParseLevel(next.Bundle.Node.LogLevel))
	n.startSyslog()
}

// applied follows a changed ringo.yaml that is in effect.
func (n *Node) applied(tx store.Tx) {
	n.unbindPCI(tx, false)
	n.trackDevices(tx)
	n.settingsChanged.Notify()
}
