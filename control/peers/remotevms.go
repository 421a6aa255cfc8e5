package peers

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"ringo/api/errcode"
	"ringo/api/v1"
	"ringo/control/fault"
)

// RemoteVM is a local VM of another node. The cluster's state knows nothing of these.
type RemoteVM struct {
	v1.VM
	Node string
}

// RemoteVMs asks the other members for their local VMs. After an error it has those of the nodes that answered.
func (c *Cluster) RemoteVMs(ctx context.Context) (all []RemoteVM, err error) {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	nodes := c.OtherNodes()
	lists, errs := make([][]v1.VM, len(nodes)), make([]error, len(nodes))
	var asking sync.WaitGroup
	for i, node := range nodes {
		asking.Go(func() { lists[i], errs[i] = c.Peers.API(c.SystemUser(), node).VMs(ctx) })
	}
	asking.Wait()
	for i, node := range nodes {
		if errs[i] != nil {
			err = cmp.Or(err, errcode.PeerFailed.Errorf("the node %s cannot be asked whether one of its VMs uses it: %s", node, fault.Summary(errs[i])))
		}
		for _, v := range lists[i] {
			if !v.Protected {
				all = append(all, RemoteVM{v, node})
			}
		}
	}
	return all, err
}

// RemoteUsers implements vm.RemoteUsers.
func (c *Cluster) RemoteUsers(ctx context.Context, volumes []string) (map[string][]string, error) {
	vms, err := c.RemoteVMs(ctx)
	byVolume := map[string][]string{}
	for _, v := range vms {
		for _, volume := range volumes {
			if namesVolume(&v.Definition, volume) || namesVolume(v.Latest(), volume) {
				byVolume[volume] = append(byVolume[volume], v.Name+" on "+v.Node)
			}
		}
	}
	return byVolume, err
}

func namesVolume(d *v1.Definition, volume string) bool {
	return slices.ContainsFunc(d.Disks, func(k v1.DefinedDisk) bool { return k.Volume == volume }) ||
		slices.ContainsFunc(d.CDROMs, func(c v1.DefinedCDROM) bool { return c.Volume == volume })
}
