package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/config/vmimport"
	"ringo/control/backup"
	"ringo/ctl/cli"
	"ringo/ctl/transfer"
)

// targetFunc is a command about one target.
type targetFunc func(cmd *cobra.Command, c *client.Client, target string, args []string) error

// orOnTarget gives a command about a folder the flag --target, with which it takes no folder and runs f.
// Of its own flags, only some go with that.
func orOnTarget(c *cobra.Command, args cobra.PositionalArgs, f targetFunc, flags ...string) *cobra.Command {
	target := c.Flags().String("target", "", "instead of the folder: a backup target, which the node reads")
	folderArgs, inFolder := c.Args, c.RunE
	c.Args = func(cmd *cobra.Command, given []string) error {
		if *target == "" {
			if len(given) == 0 {
				return fmt.Errorf("%w: name a backup folder or URL, or give --target NAME", cli.ErrUsage)
			}
			return folderArgs(cmd, given)
		}
		return cmp.Or(checkTargetFlags(cmd, flags...), args(cmd, given))
	}
	c.RunE = func(cmd *cobra.Command, given []string) error {
		if *target == "" {
			return inFolder(cmd, given)
		}
		return cli.OnNode(func(cmd *cobra.Command, c *client.Client, given []string) error { return f(cmd, c, *target, given) })(cmd, given)
	}
	return c
}

// checkTargetFlags refuses the command's own flags that do not go with
// --target. It accepts --yes and the flags in allowed.
func checkTargetFlags(cmd *cobra.Command, allowed ...string) (err error) {
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if f.Changed && f.Name != "target" && f.Name != "yes" && !slices.Contains(allowed, f.Name) {
			err = fmt.Errorf("%w: --%s does not go with --target", cli.ErrUsage, f.Name)
		}
	})
	return err
}

// onTarget makes a command that needs --target, unless the nodes have only one.
func onTarget(c *cobra.Command, f targetFunc) *cobra.Command {
	target := c.Flags().String("target", "", "the backup target (default: the only one)")
	c.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		if *target != "" {
			return f(cmd, c, *target, args)
		}
		all, err := c.Backups().Targets(cmd.Context())
		if err != nil {
			return err
		}
		if len(all) != 1 {
			return fmt.Errorf("%w: there are %d backup targets; name one with --target", cli.ErrUsage, len(all))
		}
		return f(cmd, c, all[0].Name, args)
	})
	return c
}

// listOnTarget lists the VMs that a target has, or the backups of some.
func listOnTarget(cmd *cobra.Command, c *client.Client, target string, vms []string) error {
	if len(vms) == 0 {
		all, err := c.Backups().Catalog(cmd.Context(), target)
		if err != nil {
			return err
		}
		for _, x := range all {
			if x.Renamed != "" {
				cli.Note(cmd, cli.OneLine(x.Name))("it also has the backups that were made after a rename to %s", strings.Join(x.Renamed.List(), ", "))
			}
		}
		return cli.Show(cmd, all, func(row func(...any)) {
			row = lastColumnIf(slices.ContainsFunc(all, func(x v1.BackedUp) bool { return x.Damaged > 0 }), row)
			row("NAME", "BACKUPS", "NEWEST", "MADE", "DAMAGED")
			for _, x := range all {
				row(x.Name, x.Backups, x.Newest, cli.LocalTime(x.Made), x.Damaged)
			}
		})
	}
	all := []v1.Backup{}
	for _, vm := range vms {
		some, err := c.Backups().List(cmd.Context(), target, vm)
		if err != nil {
			return err
		}
		all = append(all, some...)
	}
	marks := func(b v1.Backup) string { return backupMarks(b.ID, b.VM, b.Kept, b.Damage) }
	var unreadable error
	for _, b := range all {
		if b.Error != "" {
			unreadable = errors.Join(unreadable, fmt.Errorf("backup %s: %s", cli.OneLine(b.ID), cli.OneLine(b.Error)))
		}
	}
	return errors.Join(unreadable, cli.Show(cmd, all, func(row func(...any)) {
		hasNotes := slices.ContainsFunc(all, func(b v1.Backup) bool { return b.Notes != "" })
		row = lastColumnIf(hasNotes || slices.ContainsFunc(all, func(b v1.Backup) bool { return marks(b) != "" }), row)
		row = lastColumnIf(hasNotes, row)
		row("ID", "MADE", "FROM", "DISKS", "SIZE", "ADDED", "LACKS", "MARKS", "NOTES")
		for _, b := range all {
			var size, stored uint64
			for _, d := range b.Disks {
				size, stored = size+d.Size, stored+d.Stored
			}
			if b.Error == "" {
				row(b.ID, cli.LocalTime(b.Made), b.Origin, len(b.Disks), cli.Size(size), cli.Size(stored), strings.Join(b.Omitted, "; "), marks(b), b.Notes)
			}
		}
	}))
}

// fromTarget has a node restore a VM. A VM is replaced on the node that has it.
func (o *restoreOptions) fromTarget(cmd *cobra.Command, c *client.Client, target string, args []string) (err error) {
	if err := o.check(cmd); err != nil {
		return err
	}
	q := v1.TargetRestore{Backup: args[0], Name: append(args, "")[1], Pool: o.pool, Networks: vmimport.ParseNetworks(o.networks), Local: o.local, Disks: o.disks, Replace: o.replace, DiscardTPM: o.discardTPM}
	q.NewIdentity, q.Live = o.wantsNewIdentity(), o.live
	if q.Name == "" {
		if q.Name, err = o.defaultName(cmd.Context(), c, target, args[0]); err != nil {
			return err
		}
	}
	name := q.Name
	if c, err = o.nodeFor(cmd, c, name); err != nil {
		return err
	}
	if o.dryRun {
		p, err := c.Backups().PlanRestore(cmd.Context(), target, q)
		for _, text := range p.Notes {
			cli.Note(cmd, name)("%s", text)
		}
		return cmp.Or(err, cli.WriteSaved(cmd.OutOrStdout(), p.Text))
	}
	err = cli.FollowStarted(cmd, c)(c.Backups().Restore(cmd.Context(), target, q))
	if err == nil && o.live {
		fmt.Fprintf(cmd.OutOrStdout(), "%s: started; ringoctl vm list shows how much of it is restored\n", cli.OneLine(name))
	} else if err == nil && (len(o.disks) == 0 || o.replace) {
		fmt.Fprintf(cmd.OutOrStdout(), "%s: restored; start it with: ringoctl vm start %[1]s\n", cli.OneLine(name))
	}
	return err
}

// defaultName returns the name under which a backup on a target is restored if the user gives none.
func (o *restoreOptions) defaultName(ctx context.Context, c *client.Client, target, asked string) (string, error) {
	home, _, exact := strings.Cut(asked, "/")
	if !exact {
		return asked, nil
	}
	all, _ := c.Backups().List(ctx, target, home) // the restore reports what is wrong
	i := slices.IndexFunc(all, func(b v1.Backup) bool { return b.ID == asked })
	if i < 0 {
		return home, nil
	}
	if !o.replace {
		return cmp.Or(all[i].VM, home), nil
	}
	site, err := transfer.Survey(ctx, c)
	if err != nil {
		return "", err
	}
	return cmp.Or(site.NameOf(all[i].VMID), all[i].VM, home), nil
}

// nodeFor returns the client of the node that restores a VM.
func (o *restoreOptions) nodeFor(cmd *cobra.Command, c *client.Client, name string) (*client.Client, error) {
	if !o.replace {
		return c, nil
	}
	site, err := transfer.Survey(cmd.Context(), c)
	if err != nil {
		return nil, err
	}
	return site.Locate(name, cli.From(cmd).Via != "")
}

func backupTestCommand() *cobra.Command {
	var q v1.BackupTest
	var limit time.Duration
	c := onTarget(&cobra.Command{
		Use: "test VM|ID", Args: cli.Exactly(1), Short: "restore a copy of a backup, boot it without a network, and delete it",
		Long: "The test passes when the copy's guest agent answers. A VM without an agent must run for a minute.",
	}, func(cmd *cobra.Command, c *client.Client, target string, args []string) error {
		q.Backup, q.Seconds = args[0], int((limit+time.Second-1)/time.Second)
		return cli.FollowStarted(cmd, c)(c.Backups().Test(cmd.Context(), target, q))
	})
	c.Flags().StringVar(&q.Pool, "pool", "", "the pool for the copy's volumes")
	c.Flags().DurationVar(&limit, "within", 0, "how long the agent may take to answer (default: 5m), or a VM without one must run (default: 1m)")
	c.Flags().BoolVar(&q.Keep, "keep", false, "leave the copy running")
	return c
}

func backupAttachCommand() *cobra.Command {
	var disks []int
	c := onTarget(&cobra.Command{
		Use: "attach VM [VM|ID]", Args: cli.Between(1, 2), Short: "give a VM the disks of a backup, read-only, to copy files from them",
		Long: "It takes the VM's own newest backup, unless another is named. The guest sees the serial numbers backup-0, backup-1 and so on.",
	}, func(cmd *cobra.Command, c *client.Client, target string, args []string) error {
		return reportDefined(cmd)(c.Backups().Attach(cmd.Context(), args[0], v1.AttachBackup{Target: target, Backup: args[len(args)-1], Disks: disks}))
	})
	c.Flags().IntSliceVar(&disks, "disk", nil, "only these disks, by their numbers from 0")
	return c
}

func backupDetachCommand() *cobra.Command {
	return &cobra.Command{
		Use: "detach VM", Args: cli.Exactly(1), Short: "remove all disks of backups from a VM",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			return reportDefined(cmd)(c.Backups().Detach(cmd.Context(), args[0]))
		}),
	}
}

func backupDeleteCommand() *cobra.Command {
	var breakHolds bool
	command := &cobra.Command{Use: "delete ID", Args: cli.Exactly(1), Short: "delete a backup on a target, and free the space that only it needs"}
	command.Flags().BoolVar(&breakHolds, "break-holds", false, "delete it although a node that is gone holds it; a VM that such a node restores from it is lost")
	return onTarget(cli.Irreversible("The backup $1 is deleted for good.", command),
		func(cmd *cobra.Command, c *client.Client, target string, args []string) error {
			if err := checkBackupID(args[0]); err != nil {
				return err
			}
			if breakHolds {
				return cli.FollowStarted(cmd, c)(c.Backups().DeleteHeld(cmd.Context(), target, args[0]))
			}
			return cli.FollowStarted(cmd, c)(c.Backups().Delete(cmd.Context(), target, args[0]))
		})
}

// backupIDs lists the backups on the target that --target names, or on all
// targets without that flag.
func backupIDs(cmd *cobra.Command, args []string) ([]string, error) {
	chosen, _ := cmd.Flags().GetString("target")
	return cli.FromNode(func(ctx context.Context, c *client.Client, _ []string) (ids []string, err error) {
		all, err := c.Backups().Targets(ctx)
		for _, t := range slices.DeleteFunc(all, func(t v1.BackupTarget) bool { return chosen != "" && t.Name != chosen }) {
			vms, _ := c.Backups().Catalog(ctx, t.Name) // skip a target that does not answer
			for _, vm := range vms {
				backups, _ := c.Backups().List(ctx, t.Name, vm.Name)
				for _, b := range backups {
					ids = append(ids, b.ID)
				}
			}
		}
		return ids, err
	})(cmd, args)
}

func checkBackupID(id string) error {
	if vm, time, _ := strings.Cut(id, "/"); vm == "" || time == "" {
		return fmt.Errorf("%w: found %q, expected an ID such as web/20260301T020000Z", cli.ErrUsage, id)
	}
	return nil
}

// verifyOnTarget has a node read back the chosen backups. A failure does not
// stop the remaining ones.
func verifyOnTarget(cmd *cobra.Command, c *client.Client, target string, chosen []string) (failed error) {
	for _, id := range chosen {
		err := cli.FollowStarted(cmd, c)(c.Backups().Verify(cmd.Context(), target, id))
		failed = errors.Join(failed, err)
		if cmd.Context().Err() != nil {
			break
		}
	}
	return failed
}

// backupKeepCommand returns backup keep. It works on one of the nodes' targets
// or, with two arguments, on a folder or a URL.
func backupKeepCommand() *cobra.Command {
	var release bool
	report := func(cmd *cobra.Command, id string, err error) error {
		if err == nil && release {
			fmt.Fprintf(cmd.OutOrStdout(), "%s: it can be pruned again\n", cli.OneLine(id))
		} else if err == nil {
			fmt.Fprintf(cmd.OutOrStdout(), "%s: kept\n", cli.OneLine(id))
		}
		return err
	}
	c := &cobra.Command{
		Use: "keep [FOLDER|URL] ID", Args: cli.Between(1, 2), Short: "exempt a backup from pruning and deletion",
		Long: "A kept backup does not count for the --keep flags of jobs and of backup prune.",
	}
	c.Flags().BoolVar(&release, "release", false, "end the exemption")
	inFolder := inBackups(c, func() (backup.Access, error) { return backup.Remove, nil }, func(cmd *cobra.Command, l transfer.Location, ids []string) error {
		return report(cmd, ids[0], l.Keep(cmd.Context(), ids[0], !release))
	}).RunE
	onTarget := onTarget(c, func(cmd *cobra.Command, c *client.Client, target string, ids []string) error {
		_, err := c.Backups().Keep(cmd.Context(), target, ids[0], !release)
		return report(cmd, ids[0], err)
	}).RunE
	c.RunE = func(cmd *cobra.Command, args []string) error {
		switch err := checkBackupID(args[len(args)-1]); {
		case err != nil:
			return err
		case len(args) == 1:
			if err := checkTargetFlags(cmd, "release"); err != nil {
				return err
			}
			return onTarget(cmd, args)
		case cmd.Flags().Changed("target"):
			return fmt.Errorf("%w: give either --target or a folder", cli.ErrUsage)
		}
		return inFolder(cmd, args)
	}
	return c
}

// reportDefined prints what keeps a changed VM from starting, and whether the change is pending.
func reportDefined(cmd *cobra.Command) func(v1.Defined, error) error {
	return func(d v1.Defined, err error) error {
		if d.Pending {
			cli.Note(cmd, d.Name)("the change is pending until the VM's next start")
		}
		cli.WarnObstacles(cmd, d, func(p v1.Problem) string { return p.Field })
		return err
	}
}
