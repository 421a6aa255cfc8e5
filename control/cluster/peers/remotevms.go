package peers

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"ringo/api/bundle"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/control/fault"
	"ringo/internal/release"
	"ringo/internal/vmid"
)

// Inventories returns the VMs without HA of each other member that has reported them. Below level 0.5 none has.
func (c *Cluster) Inventories() map[string][]*state.LocalVM {
	if c.Member == nil {
		return nil
	}
	return c.Member.Inventories()
}

// RemoteVMs asks the other members for their non-HA VMs. If a node does not answer, it returns an error together
// with the other nodes' VMs.
func (c *Cluster) RemoteVMs(ctx context.Context) ([]v1.VM, error) {
	all, silent := c.askForVMs(ctx)
	if len(silent) > 0 {
		return all, errSilent(silent[0])
	}
	return all, nil
}

func (c *Cluster) askForVMs(ctx context.Context) (all []v1.VM, silent []Answer[[]v1.VM]) {
	level, _ := member.Read(c.Member, func(v agent.View) release.Level { return v.Policy.Level })
	list := func(ctx context.Context, api API) ([]v1.VM, error) {
		if level < release.Level05 {
			return api.VMs().List(ctx)
		}
		return api.VMsWithoutHA(ctx)
	}
	for a := range AskAll(ctx, c, c.SystemUser(), list) {
		if a.Err != nil {
			silent = append(silent, a)
		}
		for _, v := range a.Value {
			v.Node = a.Node
			if !v.Protected {
				all = append(all, v)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b v1.VM) int { return cmp.Compare(a.Node, b.Node) })
	return all, silent
}

func errSilent(a Answer[[]v1.VM]) error {
	return errcode.PeerFailed.Errorf("the node %s cannot be asked whether one of its VMs uses it: %s", a.Node, fault.Summary(a.Err))
}

// RemoteUsers implements vm.RemoteUsers. It asks the members, since a report may be on its way. The inventories add the
// VMs that no answer has: their node is silent, or could not load them. It fails only if a silent member has no inventory.
func (c *Cluster) RemoteUsers(ctx context.Context, volumes []string) (byVolume map[string][]string, err error) {
	vms, silent := c.askForVMs(ctx)
	byVolume = map[string][]string{}
	for _, v := range vms {
		for _, volume := range volumes {
			if namesVolume(&v.Definition, volume) || namesVolume(v.Latest(), volume) {
				byVolume[volume] = append(byVolume[volume], v.Name+" on "+v.Node)
			}
		}
	}
	inventories, isSilent := c.Inventories(), map[string]bool{}
	for _, a := range silent {
		isSilent[a.Node] = true
		if _, reported := inventories[a.Node]; !reported {
			err = errSilent(a)
		}
	}
	answered := map[vmid.ID]bool{}
	for _, v := range vms {
		answered[vmid.ID(v.ID)] = true
	}
	for _, node := range slices.Sorted(maps.Keys(inventories)) {
		for _, v := range inventories[node] {
			// The VM may have migrated here. But a silent node may also have its twin.
			if id := v.Identity.ID(); answered[id] || !isSilent[node] && c.Member.HasLocal(id) {
				continue
			}
			for _, volume := range v.Volumes {
				if slices.Contains(volumes, volume) {
					byVolume[volume] = append(byVolume[volume], v.Name+" on "+node)
				}
			}
		}
	}
	return byVolume, err
}

func namesVolume(d *v1.Definition, volume string) bool {
	boots := func(source string) bool {
		name, ok := bundle.VolumeOf(source)
		return ok && name == volume
	}
	return slices.ContainsFunc(d.Disks, func(k v1.DefinedDisk) bool { return k.Volume == volume }) ||
		slices.ContainsFunc(d.CDROMs, func(c v1.DefinedCDROM) bool { return c.Volume == volume }) ||
		slices.ContainsFunc(d.Modules, func(m v1.DefinedModule) bool { return boots(m.File) }) || boots(d.Kernel) || boots(d.Initrd)
}
