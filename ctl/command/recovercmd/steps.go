package recovercmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/errcode"
	"ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/ctl/transfer"
	"ringo/internal/shell"
	"ringo/internal/wait"
)

// formTime is how long the new cluster's members may take to get their leases.
const formTime = 2 * time.Minute

// recovery carries out a plan.
type recovery struct {
	*plan
	cmd     *cobra.Command
	members []v1.Member // of the new cluster
	dir     string      // has the saved configuration and the journal
	done    []string    // the steps that need not be taken again
}

func (r *recovery) say(format string, args ...any) {
	fmt.Fprintln(r.cmd.OutOrStdout(), cli.OneLine(fmt.Sprintf(format, args...)))
}

// finish takes the remaining steps. The journal outlasts only a failure, so a complete recovery is never repeated.
func (r *recovery) finish() error {
	if err := r.run(); err != nil {
		return fmt.Errorf("%w; the recovery is not complete; remove the cause, and run ringoctl cluster recover --resume %s", err, shell.Quote(r.dir))
	}
	return os.Remove(filepath.Join(r.dir, journalFile))
}

// once takes a step, and records that in the journal.
func (r *recovery) once(step string, do func() error) error {
	if err := r.take(step, do); err != nil {
		return err
	}
	return r.writeJournal()
}

// take takes a step unless an earlier run has. A step may have been cut off anywhere, so it must be repeatable.
func (r *recovery) take(step string, do func() error) error {
	if slices.Contains(r.done, step) {
		return nil
	}
	if err := do(); err != nil {
		return fmt.Errorf("%s: %w", step, err)
	}
	r.done = append(r.done, step)
	return nil
}

// run stops if the cluster cannot be formed. After that, one failure does not keep the other pools and VMs away.
func (r *recovery) run() error {
	ctx := r.cmd.Context()
	first := r.survivors[0].Client
	if err := r.form(ctx); err != nil {
		return err
	}
	if err := r.awaitMembers(ctx, first); err != nil {
		return err
	}
	var failures []error
	note := func(step string, take func() error) {
		if err := r.once(step, take); err != nil {
			failures = append(failures, err)
		}
	}
	note("the shared settings", func() error { return r.share(ctx, first) })
	for _, p := range r.pools {
		if len(p.LUNs) > 0 {
			note(p.step(), func() error { return r.adopt(ctx, first, p) })
		}
	}
	// The journal has all definitions, so it is not written after each of thousands of VMs.
	for _, v := range r.vms {
		if err := r.take("the VM "+v.Name, func() error { return r.define(ctx, r.clientOf(v.Node), v) }); err != nil {
			failures = append(failures, err)
		}
	}
	if len(failures) > 0 {
		return errors.Join(append(failures, r.writeJournal())...)
	}
	r.say("%s: recovered; start the VMs with ringoctl vm start", r.name)
	if c := r.settings.Cluster; c.QuorumDisk != "" || c.PreferredSite != "" || c.Failover > 0 || c.AutoBalance {
		cli.Warn(r.cmd, []string{"the quorum disk, the preferred site, the failover capacity and balancing are not set, since they depend on the nodes"})
	}
	return nil
}

// form makes the new cluster. No node enters it before all have left the old one, so from then on a node's cluster is the new one.
func (r *recovery) form(ctx context.Context) error {
	if err := r.once("leaving the old cluster", func() error { return r.leave(ctx) }); err != nil {
		return err
	}
	first := r.survivors[0]
	for _, s := range r.survivors {
		switch site, err := transfer.Survey(ctx, s.Client); {
		case err != nil:
			return fmt.Errorf("%s: %w", s.name, err)
		case site.Cluster != nil:
		case s.name == first.name:
			if err := s.Cluster().Create(ctx, r.name); err != nil {
				return fmt.Errorf("%s cannot create the cluster: %w", s.name, err)
			}
			r.say("%s: has created the new cluster", s.name)
		default:
			if err := s.Cluster().Join(ctx, first.addresses[0]); err != nil {
				return fmt.Errorf("%s cannot join %s: %w", s.name, first.name, err)
			}
			r.say("%s: has joined", s.name)
		}
	}
	return nil
}

// leave takes the survivors out of the old cluster, all at once, since each waits some seconds for its lost peers. It never
// takes one out of a cluster that works, such as one that was formed by hand since an earlier run.
func (r *recovery) leave(ctx context.Context) error {
	var members []survivor
	for _, s := range r.survivors {
		switch site, err := transfer.Survey(ctx, s.Client); {
		case err != nil:
			return fmt.Errorf("%s: %w", s.name, err)
		case site.Cluster == nil:
		case hasMajority(site.Cluster.Members):
			return fmt.Errorf("%s is in a cluster that has its majority; to go on, run ringoctl node leave --force on it", s.name)
		default:
			members = append(members, s)
		}
	}
	errs := make([]error, len(members))
	var leaving sync.WaitGroup
	for i, s := range members {
		leaving.Go(func() {
			if err := s.Cluster().Leave(ctx, v1.LeaveCluster{Force: true}); err != nil {
				errs[i] = fmt.Errorf("%s: %w", s.name, err)
			}
		})
	}
	leaving.Wait()
	return errors.Join(errs...)
}

// clientOf returns the client of a survivor, or for "" that of the first.
func (r *recovery) clientOf(node string) *client.Client {
	i := slices.IndexFunc(r.survivors, func(s survivor) bool { return s.name == node })
	return r.survivors[max(i, 0)].Client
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
	pools, err := c.Volumes().Pools(ctx)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(pools, func(x v1.Pool) bool { return x.Name == p.name && x.Cluster && x.Problem == "" }) {
		return nil
	}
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
	if v1.CodeOf(err) == errcode.NoVM {
		if err = c.Exports().Restore(ctx, v1.RestoreVM{Name: v.Name, Text: v.Text, Identity: v.Identity}); err != nil {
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
	if _, err := vms.Protection(ctx, v.Name); err == nil { // a pool or an earlier run has made it an HA VM
		return vms.SetProtection(ctx, v.Name, rules)
	}
	return vms.Protect(ctx, v.Name, client.Any, rules)
}
