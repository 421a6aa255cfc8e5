package control

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"ringo/api/errcode"
	"ringo/api/v1"
	"ringo/control/fault"
)

// remoteVM is a local VM of another node. The cluster's state knows nothing of these.
type remoteVM struct {
	v1.VM
	node string
}

// remoteVMs asks the other members for their local VMs. After an error it has those of the nodes that answered.
func (e *env) remoteVMs(ctx context.Context) (all []remoteVM, err error) {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	nodes := e.otherNodes()
	lists, errs := make([][]v1.VM, len(nodes)), make([]error, len(nodes))
	var asking sync.WaitGroup
	for i, node := range nodes {
		asking.Go(func() { lists[i], errs[i] = e.peers.API(e.systemUser(), node).VMs(ctx) })
	}
	asking.Wait()
	for i, node := range nodes {
		if errs[i] != nil {
			err = cmp.Or(err, errcode.PeerFailed.Errorf("the node %s cannot be asked whether one of its VMs uses it: %s", node, fault.Summary(errs[i])))
		}
		for _, v := range lists[i] {
			if !v.Protected {
				all = append(all, remoteVM{v, node})
			}
		}
	}
	return all, err
}

// remoteUsers implements vm.RemoteUsers.
func (e *env) remoteUsers(ctx context.Context, volumes []string) (map[string][]string, error) {
	vms, err := e.remoteVMs(ctx)
	users := map[string][]string{}
	for _, v := range vms {
		for _, volume := range volumes {
			if namesVolume(&v.Definition, volume) || namesVolume(v.Latest(), volume) {
				users[volume] = append(users[volume], v.Name+" on "+v.node)
			}
		}
	}
	return users, err
}

func namesVolume(d *v1.Definition, volume string) bool {
	return slices.ContainsFunc(d.Disks, func(k v1.DefinedDisk) bool { return k.Volume == volume }) ||
		slices.ContainsFunc(d.CDROMs, func(c v1.DefinedCDROM) bool { return c.Volume == volume })
}
