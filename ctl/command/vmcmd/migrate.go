package vmcmd

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/bundle"
	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

// moveCommand migrates a VM to another node.
func moveCommand() *cobra.Command {
	var m v1.Move
	var limit string
	var pools, networks []string
	move := &cobra.Command{
		Use: "migrate NAME --to NODE", Aliases: []string{"move"}, Args: cli.Exactly(1),
		Short: "migrate a running or stopped VM, with its snapshots, to another node of the installation",
	}
	move.Flags().StringVar(&m.To, "to", "", "the other node: its name in the cluster or in ringoctl context list, or an address at which this node reaches it")
	move.Flags().StringSliceVar(&pools, "pool", nil, "the other node's pool for the VM's local volumes, or FROM=TO for those of one pool (default: the same names)")
	move.Flags().StringSliceVar(&networks, "network", nil, "the other node's network for the VM's NICs, or FROM=TO for those on one network (default: the same names)")
	move.Flags().Float64Var(&m.Downtime, "downtime", 0, "longest downtime in seconds (0: 0.1)")
	move.Flags().StringVar(&limit, "limit", "", "bandwidth limit in bytes a second while the guest runs, such as 50M (default: no limit)")
	move.Flags().BoolVar(&m.PostCopy, "post-copy", false, "if pre-copy does not converge, switch over and fetch the remaining memory afterwards; until then the loss of either node crashes the VM")
	move.Flags().BoolVar(&m.Check, "check", false, "only run the precheck")
	cli.AddDecryptFlag(move, &m.Decrypt)
	move.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		if m.To == "" {
			return fmt.Errorf("%w: --to is missing, which says where the VM goes", cli.ErrUsage)
		}
		m := m
		if slices.Contains(pools, "") || slices.Contains(networks, "") {
			return fmt.Errorf("%w: --pool and --network want a name or FROM=TO", cli.ErrUsage)
		}
		m.Pools, m.Networks = v1.NamesOf(pools...), v1.NamesOf(networks...)
		if limit != "" {
			n, err := bundle.ParseSize(limit)
			if err != nil {
				return fmt.Errorf("%w: --limit: %w", cli.ErrUsage, err)
			}
			m.Limit = n
		}
		m.To, _ = destinationOf(cmd, c, m.To)
		before, _ := c.VMs().Get(cmd.Context(), args[0]) // if this fails, the migration reports the error
		task, err := c.VMs().Migrate(cmd.Context(), args[0], client.Any, m)
		if err = cli.Await(cmd, c)(task, err); err != nil {
			return err
		}
		if task, _ = c.Tasks().Get(cmd.Context(), task.ID); task.Result != "" { // the migration has succeeded, even if this request fails
			cli.Warn(cmd, strings.Split(task.Result, "\n"))
		}
		switch {
		case m.Check:
			err = cli.Say(cmd, "%s: the precheck has passed", args[0])
		case before.State == "stopped" || before.State == "created":
			err = cli.Say(cmd, "%s: is on %s, stopped", args[0], m.To)
		default:
			err = cli.Say(cmd, "%s: runs on %s", args[0], m.To)
		}
		return err
	})
	return move
}

// destinationOf returns how a migration request names the node to: by its name
// if it is a member of the cluster, and otherwise by its address.
func destinationOf(cmd *cobra.Command, c *client.Client, to string) (_ string, member bool) {
	cluster, _ := c.Cluster().Get(cmd.Context()) // the node may be in none
	if slices.ContainsFunc(cluster.Members, func(x v1.Member) bool { return strings.EqualFold(x.Name, to) }) {
		return to, true
	}
	return cli.AddressOf(cmd, to), false
}

// moveDiskCommand moves a VM's disk to another backend.
func moveDiskCommand() *cobra.Command {
	var to v1.DiskMove
	var all bool
	var pool string
	cmd := cli.Irreversible("All data on the LUN or the device is destroyed.", &cobra.Command{
		Use: "move-disk NAME [N]", Args: cli.Between(1, 2),
		Short: "move a VM's disk to a new volume, a LUN or a device, or all its volumes to a pool, also while it runs",
		Long: "Copy disk N of a VM, counted from 0, and change the VM's definition. The guest runs on.\n" +
			"A volume takes its snapshots along. After a failure or Ctrl-C the VM has its old disk.",
	}, "erase")
	cmd.Flags().BoolVar(&all, "all", false, "move all volumes of the VM, in the place of disk N")
	cmd.Flags().StringVar(&pool, "pool", "", "with --all: the pool to which they move")
	cmd.Flags().StringVar(&to.Volume, "to", "", "the volume to create, as POOL/NAME")
	cmd.Flags().StringVar(&to.SAN, "to-lun", "", "a LUN, as SAN/NUMBER")
	cmd.Flags().StringVar(&to.Device, "to-device", "", "a disk of the machine, or a partition")
	cmd.Flags().BoolVar(&to.Erase, "erase", false, "allow a LUN or device that holds data, which is destroyed")
	cli.AddDecryptFlag(cmd, &to.Decrypt)
	cmd.Flags().BoolVar(&to.DeleteSource, "delete-source", false, "move the source volume to the trash afterwards")
	cmd.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		if all || pool != "" || len(args) == 1 {
			if !all || pool == "" || len(args) > 1 || to != (v1.DiskMove{DeleteSource: to.DeleteSource, Decrypt: to.Decrypt}) {
				return fmt.Errorf("%w: give either --all and --pool, or a disk number and one of --to, --to-lun and --to-device", cli.ErrUsage)
			}
			if err := cli.Await(cmd, c)(c.VMs().MoveStorage(cmd.Context(), args[0], client.Any, v1.StorageMove{Pool: pool, DeleteSource: to.DeleteSource, Decrypt: to.Decrypt})); err != nil {
				return err
			}
			return cli.Say(cmd, "%s: its volumes are on pool %s", args[0], cli.OneLine(pool))
		}
		disk, err := strconv.Atoi(args[1])
		if err != nil || disk < 0 {
			return fmt.Errorf("%w: %q is not a disk number; the first one is 0", cli.ErrUsage, args[1])
		}
		if min(len(to.Volume), 1)+min(len(to.SAN), 1)+min(len(to.Device), 1) != 1 {
			return fmt.Errorf("%w: give one of --to, --to-lun and --to-device", cli.ErrUsage)
		}
		v, err := c.VMs().Get(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		if err := cli.Await(cmd, c)(c.VMs().MoveDisk(cmd.Context(), args[0], v.Version, disk, to)); err != nil {
			return err
		}
		return cli.Say(cmd, "%s: disk %d is on %s", args[0], disk, cli.OneLine(to.Volume+to.SAN+to.Device))
	})
	return cmd
}
