package poolcmd

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/config/settings"
	"ringo/ctl/cli"
	"ringo/ctl/command/settingscmd"
	"ringo/ctl/command/volumecmd"
	"ringo/internal/plural"
)

const (
	maxLUNs  = 64 // of one command
	sizeHelp = "the size of a LUN on an NFS share (default: the share's free space)"
	erases   = "All data on these LUNs or disks is destroyed."
	lunHelp  = "A LUN is SAN/NUMBER, an NFS share, or NODE:DISK for a node's own disk or partition. A local pool has DISK."
)

func New() *cobra.Command {
	command := func(use, about string, args cobra.PositionalArgs, f func(*cobra.Command, *client.Client, []string) error) *cobra.Command {
		return &cobra.Command{Use: use, Short: about, Args: args, RunE: cli.OnNode(f)}
	}

	var lun v1.AddLUN
	var copies int
	add := command("add NAME LUN...", "add disks or LUNs to a pool", cli.Between(2, 1+maxLUNs), func(cmd *cobra.Command, c *client.Client, args []string) error {
		if err := volumecmd.CheckCopiesFlag(cmd, copies); err != nil {
			return err
		}
		for i := 1; i < len(args); i++ {
			lun.LUN = args[i]
			if i == len(args)-1 {
				lun.Copies = copies
			}
			if err := c.Pools().Add(cmd.Context(), args[0], lun); err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "%s: has %s now\n", args[0], lun.LUN)
		}
		return nil
	})
	add.Long = "Add disks or LUNs to a pool, one at a time.\n" + lunHelp
	add.Flags().IntVar(&copies, "copies", 0, "raise the copies of a local pool and of its volumes")
	add.Flags().Var((*cli.SizeFlag)(&lun.Size), "size", sizeHelp+"; one that the pool has grows to it")
	add.Flags().BoolVar(&lun.Erase, "erase", false, "allow LUNs or disks that hold data, which is destroyed")

	var options v1.PoolCheck
	check := command("check NAME", "check a pool while it is in use", cli.Exactly(1), func(cmd *cobra.Command, c *client.Client, args []string) error {
		return cli.FollowStarted(cmd, c)(c.Pools().Check(cmd.Context(), args[0], options))
	})
	check.Flags().BoolVar(&options.Data, "data", false, "also read and compare the current copies of unused volumes")

	var adoption v1.Adopt
	adopt := command("adopt NAME LUN...", "take over the pool of a cluster or node that is gone", cli.Between(2, 1+maxLUNs), func(cmd *cobra.Command, c *client.Client, args []string) error {
		adoption.LUNs = args[1:]
		return cli.FollowStarted(cmd, c)(c.Pools().Adopt(cmd.Context(), args[0], adoption))
	})
	adopt.Long = "Take over the pool of a cluster that is gone, and fence that cluster if it still runs. Its HA VMs are\n" +
		"defined here, stopped, if NAME is the pool's old name. If a LUN is missing, repeat the command with that.\n" + lunHelp
	adopt.Flags().BoolVar(&adoption.Force, "force", false, "go on although a current copy is missing or a volume is damaged")

	addRecoveryKeyFlag(adopt, &adoption.RecoveryKey)

	group := cli.Group("pool", "create, show, change and check pools",
		cli.Irreversible(erases, createPoolCommand(), "erase"), cli.Irreversible(erases, add, "erase"), check, scrubCommand(), setCommand(),
		cli.Irreversible("The cluster that had the pool $1 is fenced, and loses it.", adopt),
		cli.Irreversible("The volumes of $1 lose their copies on $2.", command("remove NAME LUN", "remove a disk or LUN from a pool; volumes lose their copies on it", cli.Exactly(2), func(cmd *cobra.Command, c *client.Client, args []string) error {
			return c.Pools().Remove(cmd.Context(), args[0], args[1])
		})),
		evacuateCommand(), failCommand(), activateCommand(), replaceCommand(), rebuildCommand(),
		cli.AddYesFlag(command("delete NAME", "delete a pool that has no volumes, with its trash", cli.Exactly(1), deletePool)),
		settingscmd.DeleteEntry("detach NAME", "take an unused pool out of ringo.yaml; its data stays on the disks", "pools"),
		command("show NAME", "show a pool with its LUNs, their routes and its degraded volumes", cli.Exactly(1), showPool),
		listCommand())
	group.AddCommand(encryptionCommands()...)
	return cli.Complete(group, cli.Names{"METHOD": cli.Fixed(v1.UnlockBootDisk, v1.UnlockPeers, v1.UnlockPassphrase), "NAME": cli.Pools, "create NAME": cli.Fixed(), "adopt NAME": cli.Fixed()})
}

func listCommand() *cobra.Command {
	list := cli.TableOf((*client.Client).Volumes, client.Volumes.ClusterPools,
		[]any{"NAME", "DEVICE", "SIZE", "FREE", "VOLUMES", "REMARK", "KIND", "COPIES", "DEGRADED", "NODE"}, func(p *v1.Pool) []any {
			line := []any{p.Name, p.Device, cli.Size(p.Size), cli.Size(p.Free), p.Volumes, remark(p)}
			if p.Copies == 0 { // a plain pool; scripts rely on its released KIND
				return append(line, "local", "", "", homeOf(p))
			}
			return append(line, kindOf(p), p.Copies, p.DegradedVolumes, homeOf(p))
		}).List("list", "list the pools of the whole cluster; with --on, those that one node reaches")
	list.Long = "List the pools. KIND is cluster for a pool that all nodes use, and local for a pool of one NODE.\n" +
		"A pool with no number under COPIES is a plain pool: it has one disk, no mirror and no checksums."
	return list
}

// homeOf returns the node of a pool that only one member of a cluster has.
func homeOf(p *v1.Pool) string {
	if p.Cluster || p.Nodes == nil || len(*p.Nodes) == 0 {
		return ""
	}
	return (*p.Nodes)[0].Node
}

func remark(p *v1.Pool) string {
	text := p.Problem + p.Warning
	if p.Integrity == nil || len(p.Integrity.Damaged) == 0 {
		return text
	}
	return strings.TrimPrefix(text+"; "+plural.Of(len(p.Integrity.Damaged), "damaged volume"), "; ")
}

func kindOf(p *v1.Pool) string {
	if p.Cluster {
		return "cluster"
	}
	return "local"
}

func createPoolCommand() *cobra.Command {
	var n v1.NewClusterPool
	var device, sector string
	create := &cobra.Command{
		Use: "create NAME [LUN...]", Short: "make a pool: a local one of disks, or a cluster pool of LUNs", Args: cli.Between(1, 1+maxLUNs),
		Long: "With disks, make a local pool; with LUNs a cluster pool, which all nodes use. One disk is enough.\n" +
			"Without either, make a plain pool on its device: the older kind, which has no checksums and cannot be mirrored.\n" + lunHelp,
	}
	create.Flags().BoolVar(&n.Erase, "erase", false, "allow LUNs or disks that hold data, which is destroyed")
	create.Flags().Var((*cli.SizeFlag)(&n.Size), "size", sizeHelp)
	create.Flags().StringVar(&device, "device", "", "the disk or partition of a plain pool that ringo.yaml does not have yet")
	create.Flags().StringVar(&sector, "sector", "", "with --device: 512 gives volumes such sectors also on a 4Kn disk, as cloud images need (default: those of the disk)")
	create.Flags().IntVar(&n.Copies, "copies", 0, "copies of new volumes: 1 to 3 (default: 1 with one disk or SAN, else 2)")
	var encryption encryptionFlags
	encryption.addTo(create)
	create.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) (err error) {
		if err := volumecmd.CheckCopiesFlag(cmd, n.Copies); err != nil {
			return err
		}
		if sector != "" && (device == "" || sector != "512" && sector != "disk") {
			return fmt.Errorf("%w: --sector is 512 or disk, and needs --device", cli.ErrUsage)
		}
		if n.Encryption, err = encryption.request(cmd, c, len(args)-1); err != nil {
			return err
		}
		n.Name, n.LUNs = args[0], args[1:]
		if len(n.LUNs) == 0 {
			if n.Copies != 0 {
				return fmt.Errorf("%w: --copies is for a local pool or a cluster pool; name its disks or LUNs", cli.ErrUsage)
			}
			if n.Size != 0 {
				return fmt.Errorf("%w: --size is for a pool on an NFS share; name that", cli.ErrUsage)
			}
			return createPlainPool(cmd, c, n.Name, device, sector, n.Erase)
		}
		if device != "" {
			return fmt.Errorf("%w: --device is for a plain pool, which has no other disks or LUNs", cli.ErrUsage)
		}
		p, err := c.Pools().Create(cmd.Context(), n)
		if err != nil {
			return err
		}
		warnOfMethods(cmd, &p)
		return cli.Show(cmd, p, func(row func(...any)) {
			row(fmt.Sprintf("%s: a %s pool of %s; copies of new volumes: %d", p.Name, kindOf(&p.Pool), cli.Size(p.Size), p.Copies))
		})
	})
	return create
}

// createPlainPool creates a plain pool. If device is set, it first adds the
// pool to ringo.yaml, and adopts a pool that is already on the device.
func createPlainPool(cmd *cobra.Command, c *client.Client, name, device, sector string, erase bool) error {
	ctx := cmd.Context()
	if device == "" {
		err := c.Volumes().CreatePool(ctx, name, v1.NewPool{Erase: erase})
		if e, _ := errors.AsType[*v1.Error](err); e != nil && e.Code == errcode.NotFound {
			// The node's advice would be this very command.
			return &v1.Error{Status: e.Status, Code: e.Code, Found: fmt.Sprintf("name the disks or LUNs of the new pool %s", name)}
		}
		return err
	}
	s, err := settingscmd.OwnText(cmd, c)
	if err != nil {
		return err
	}
	if s.Has("pools", name) {
		return &v1.Error{Status: http.StatusConflict, Found: "pools has " + name + " already", Do: "leave --device out"}
	}
	entry := fmt.Appendf(nil, "name: %q\ndevice: %q\n", name, device)
	if sector != "" {
		entry = fmt.Appendf(entry, "sector: %s\n", sector)
	}
	if err := s.Put("pools", name, entry); err != nil {
		return err
	}
	if err := settingscmd.StoreText(cmd, c, s, settings.DeviceFlags, false); err != nil {
		return err
	}
	if p, err := c.Pools().Get(ctx, name); err == nil && p.Size > 0 {
		fmt.Fprintf(cmd.OutOrStdout(), "%s: %s has a pool with %s, which is used as it is\n", name, device, plural.Of(p.Volumes, "volume"))
		return nil
	}
	failed := c.Volumes().CreatePool(ctx, name, v1.NewPool{Erase: erase})
	if failed == nil {
		return nil
	}
	if s, err = settingscmd.OwnText(cmd, c); err == nil {
		s.Delete("pools", name)
		err = settingscmd.StoreText(cmd, c, s, nil, false)
	}
	return errors.Join(failed, err)
}

func deletePool(cmd *cobra.Command, c *client.Client, args []string) error {
	p, err := c.Pools().Get(cmd.Context(), args[0])
	if err != nil {
		return err
	}
	if p.Copies > 0 && p.Volumes == 0 && cli.Asks(cmd) { // the node refuses others
		if err := cli.Ask(cmd, "The pool %s on %s will be deleted, with the volumes in its trash.", p.Name, p.Device); err != nil {
			return err
		}
	}
	return c.Pools().Delete(cmd.Context(), args[0])
}

func showPool(cmd *cobra.Command, c *client.Client, args []string) error {
	p, err := c.Pools().Get(cmd.Context(), args[0])
	if err != nil {
		return err
	}
	return cli.Show(cmd, p, func(row func(...any)) { cli.FactRows(row).Pool(&p) })
}
