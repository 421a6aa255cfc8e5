package peers

import (
	"cmp"
	"context"
	"slices"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/fault"
)

// RemoteVMs asks the other members for their non-HA VMs. If a node does not answer, it returns an error together
// with the other nodes' VMs.
func (c *Cluster) RemoteVMs(ctx context.Context) (all []v1.VM, err error) {
	for a := range AskAll(ctx, c, c.SystemUser(), func(ctx context.Context, api API) ([]v1.VM, error) { return api.VMs().List(ctx) }) {
		if a.Err != nil {
			err = errcode.PeerFailed.Errorf("the node %s cannot be asked whether one of its VMs uses it: %s", a.Node, fault.Summary(a.Err))
		}
		for _, v := range a.Value {
			v.Node = a.Node
			if !v.Protected {
				all = append(all, v)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b v1.VM) int { return cmp.Compare(a.Node, b.Node) })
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
