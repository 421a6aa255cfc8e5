package recovercmd

import (
	"context"
	"fmt"
	"slices"

	"ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/ctl/transfer"
)

// A survivor may die during the recovery, when the others have left the old cluster already.

// markLost returns the survivors of a journal, with a problem for those that the user gives up.
func markLost(survivors []v1.Member, lost []string) ([]v1.Member, error) {
	members := slices.Clone(survivors)
	for _, name := range lost {
		i := slices.IndexFunc(members, func(m v1.Member) bool { return m.Name == name })
		if i < 0 {
			return nil, fmt.Errorf("%w: --without: %s is no node of this recovery", cli.ErrUsage, name)
		}
		members[i].Problem = "lost"
	}
	if !slices.ContainsFunc(members, func(m v1.Member) bool { return m.Problem == "" }) {
		return nil, fmt.Errorf("%w: --without: no node would be left", cli.ErrUsage)
	}
	return members, nil
}

// giveUp changes the plan for the survivors that are gone now, and returns what the user has to read about that.
func (r *recovery) giveUp() (lines listing) {
	var disks []string
	for i := range r.pools {
		p := &r.pools[i]
		for _, lun := range p.LUNs {
			if r.isGone(lun) {
				disks, p.Force = append(disks, lun), true
			}
		}
		p.LUNs = slices.DeleteFunc(p.LUNs, r.isGone)
	}
	for i := range r.vms {
		if v := &r.vms[i]; slices.Contains(r.gone, v.Node) {
			v.Node, v.Protection = "", &v1.Protect{}
			r.promoted = append(r.promoted, v.Name)
		}
	}
	lines.add("lost: the nodes, with their own VMs", r.gone)
	lines.add("lost: the volumes whose last current copy is on the disks", disks)
	lines.add("these VMs become HA VMs, since their node is lost", r.promoted)
	return lines
}

// dismiss takes those survivors out of the new cluster. If that has lost its majority with them, all steps are taken again.
func (r *recovery) dismiss(ctx context.Context) error {
	first := r.survivors[0]
	site, err := transfer.Survey(ctx, first.Client)
	if err != nil {
		return err
	}
	if site.Cluster == nil || !hasMajority(site.Cluster.Members) {
		r.done = nil
		return r.writeJournal()
	}
	for _, m := range site.Cluster.Members {
		if !slices.Contains(r.gone, m.Name) {
			continue
		}
		if err := first.Cluster().Remove(ctx, m.Name); err != nil {
			return fmt.Errorf("%s has joined the new cluster, and cannot be removed: %w", m.Name, err)
		}
	}
	return r.writeJournal()
}
