package recovercmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/errcode"
	"ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/internal/wait"
)

// formTime is how long the new cluster's members may take to get their leases.
const formTime = 2 * time.Minute

// recovery carries out a plan.
type recovery struct {
	*plan
	cmd     *cobra.Command
	members []v1.Member // of the new cluster
}

func (r *recovery) say(format string, args ...any) {
	fmt.Fprintln(r.cmd.OutOrStdout(), cli.OneLine(fmt.Sprintf(format, args...)))
}

// run stops if the cluster cannot be formed. After that, one failure does not keep the other pools and VMs away.
func (r *recovery) run() error {
	ctx := r.cmd.Context()
	if err := r.form(ctx); err != nil {
		return err
	}
	first := r.survivors[0].Client
	var failures []error
	note := func(what string, err error) {
		if err != nil {
			failures = append(failures, fmt.Errorf("%s: %w", what, err))
		}
	}
	note("the shared settings", r.share(ctx, first))
	for _, p := range r.pools {
		if len(p.LUNs) > 0 {
			note("the pool "+p.name, r.adopt(ctx, first, p))
		}
	}
	for _, v := range r.vms {
		note("the VM "+v.Name, r.define(ctx, first, v))
	}
	if len(failures) > 0 {
		return errors.Join(failures...)
	}
	r.say("%s: recovered; start the VMs with ringoctl vm start", r.name)
	if c := r.settings.Cluster; c.QuorumDisk != "" || c.PreferredSite != "" || c.Failover > 0 || c.AutoBalance {
		cli.Warn(r.cmd, []string{"the quorum disk, the preferred site, the failover capacity and balancing are not set, since they depend on the nodes"})
	}
	return nil
}

func (r *recovery) form(ctx context.Context) error {
	for _, s := range r.survivors {
		if err := s.Cluster().Leave(ctx, v1.LeaveCluster{Force: true}); err != nil {
			return fmt.Errorf("%s cannot leave the old cluster: %w", s.name, err)
		}
	}
	first := r.survivors[0]
	if err := first.Cluster().Create(ctx, r.name); err != nil {
		return fmt.Errorf("%s cannot create the cluster: %w", first.name, err)
	}
	r.say("%s: has created the new cluster", first.name)
	for _, s := range r.survivors[1:] {
		if err := s.Cluster().Join(ctx, first.address); err != nil {
			return fmt.Errorf("%s cannot join %s: %w", s.name, first.name, err)
		}
		r.say("%s: has joined", s.name)
	}
	return r.awaitMembers(ctx, first.Client)
}

func (r *recovery) awaitMembers(ctx context.Context, c *client.Client) error {
	ctx, cancel := context.WithTimeout(ctx, formTime)
	defer cancel()
	isLate := func(m v1.Member) bool { return m.Problem != "" || m.Health.NotReady }
	for {
		cluster, err := c.Cluster().Get(ctx)
		if err == nil && !slices.ContainsFunc(cluster.Members, isLate) {
			r.members = cluster.Members
			return nil
		}
		if !wait.Sleep(ctx, 200*time.Millisecond) {
			return errors.New("the members of the new cluster are not ready; see ringoctl cluster show")
		}
	}
}

// share makes the old cluster's networks and SANs the new one's. Each node has kept them as its own.
func (r *recovery) share(ctx context.Context, c *client.Client) error {
	if r.settings.Shared == "" {
		return nil
	}
	_, err := c.Settings().ApplyShared(ctx, client.Any, r.settings.Shared, false)
	return err
}

func (r *recovery) adopt(ctx context.Context, c *client.Client, p pool) error {
	task, err := c.Pools().Adopt(ctx, p.name, p.Adopt)
	if err != nil {
		return err
	}
	return cli.FollowResult(r.cmd, c, &task)
}

// define defines a VM unless a pool has brought it back, and gives it its whole LUNs and its placement rules.
func (r *recovery) define(ctx context.Context, c *client.Client, v vm) error {
	vms := c.VMs()
	found, err := vms.Get(ctx, v.Name)
	adopted := err == nil
	if v1.CodeOf(err) == errcode.NoVM {
		if _, err = vms.Define(ctx, v1.NewDefinition{Text: v.Text, Force: true}); err != nil {
			return err
		}
		r.say("VM %s: defined", v.Name)
		found, err = vms.Get(ctx, v.Name)
	}
	if err != nil {
		return err
	}
	for _, d := range found.Definition.Disks {
		if d.SAN == "" {
			continue
		}
		if err := c.Node().ReleaseLUN(ctx, d.SAN); err != nil {
			return err
		}
	}
	if v.Protection == nil {
		return nil
	}
	rules, notes, err := v.Protection.For(r.members)
	if err != nil {
		return err
	}
	for _, note := range notes {
		cli.Warn(r.cmd, []string{"VM " + v.Name + ": " + note})
	}
	if adopted {
		return vms.SetProtection(ctx, v.Name, rules)
	}
	return vms.Protect(ctx, v.Name, client.Any, rules)
}
