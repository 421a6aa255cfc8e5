package backupcmd

import (
	"cmp"
	"errors"
	"fmt"
	"math"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/control/backup"
	"ringo/control/backup/target"
	"ringo/ctl/cli"
	"ringo/ctl/command/usercmd"
	"ringo/ctl/command/vmcmd"
	"ringo/ctl/transfer"
)

// New returns ringoctl backup.
func New() *cobra.Command {
	return cli.Complete(cli.Group("backup", "back up VMs and settings into a folder, or by S3, SFTP, NFS or SMB, and restore them",
		backupCreateCommand(), orOnTarget(backupListCommand(), cobra.ArbitraryArgs, listOnTarget), orOnTarget(backupVerifyCommand(), cli.Between(1, 1<<16), verifyOnTarget),
		backupRestoreCommand(), backupPruneCommand(), backupKeepCommand(), backupSetCommand(), backupKeyCommand(),
		backupTargetCommands(), backupJobCommands(), backupRunCommand(), backupStatusCommand(),
		backupFilesCommand(), backupGetCommand(),
		backupTestCommand(), backupAttachCommand(), backupDetachCommand(), backupDeleteCommand()),
		cli.Names{"JOB": jobs.Names, "--target": targets.Names, "ID": backupIDs, "PATH": cli.Fixed()})
}

// folderAnd is for a command that takes a folder or a URL, and any number of names.
func folderAnd(_ *cobra.Command, args []string) error {
	if len(args) == 0 {
		return fmt.Errorf("%w: name the backup folder, or a URL", cli.ErrUsage)
	}
	return nil
}

// backupOptions are the flags of backup create.
type backupOptions struct {
	location                   locationOptions
	skip                       []string
	full, noBase, onlySettings bool
	secrets                    bool
	notes                      string
}

func backupCreateCommand() *cobra.Command {
	o := backupOptions{}
	c := &cobra.Command{
		Use: "create FOLDER|URL [VM...]", Args: folderAnd, RunE: cli.OnNode(o.run),
		Short: "back up some VMs, or all with the settings of all nodes",
		Long: "Backs up each VM at one instant, also while it runs. Its snapshot stays on the node, so that the next\n" +
			"backup into this folder reads only what has changed. An interrupted backup is completed first.\n" +
			"With a recovery key the backups are encrypted. A URL needs one: s3://HOST/BUCKET, sftp://USER@HOST/PATH,\nnfs://HOST/EXPORT or smb://USER@HOST/SHARE.",
	}
	c.Flags().StringArrayVar(&o.skip, "skip-disk", nil, skipDiskHelp)
	c.Flags().StringVar(&o.notes, "notes", "", "a text that the lists show beside these backups")
	c.Flags().BoolVar(&o.full, "full", false, "read all data, not only the changes")
	c.Flags().BoolVar(&o.noBase, "no-base", false, "leave no snapshot on the node; the next backup reads all data")
	c.Flags().BoolVar(&o.onlySettings, "settings-only", false, "back up the settings, and no VM")
	c.Flags().BoolVar(&o.secrets, "with-secrets", false, "put the users' password hashes and TOTP secrets into the backup too; without a recovery key, unencrypted")
	c.Flags().Uint16Var(&o.location.lockDays, "lock-days", 0, "for S3: lock the backups against deletion for this many days")
	return o.location.addFlags(c)
}

const skipDiskHelp = "VM:VOLUME leaves out a disk, and so does VM:N, by its number from 0"

func (o *backupOptions) run(cmd *cobra.Command, c *client.Client, args []string) error {
	ctx, vms := cmd.Context(), args[1:]
	if o.onlySettings && len(vms) > 0 {
		return fmt.Errorf("%w: --settings-only takes no VM", cli.ErrUsage)
	}
	if o.secrets && len(vms) > 0 {
		return fmt.Errorf("%w: --with-secrets is for the settings, which a backup of named VMs leaves out", cli.ErrUsage)
	}
	if err := checkNotesFlag(o.notes); err != nil {
		return err
	}
	site, err := transfer.Survey(ctx, c)
	if err != nil {
		return err
	}
	whole := len(vms) == 0
	if whole && !o.onlySettings {
		vms = site.VMs()
	}
	skipped, err := vmcmd.ParseSkipped(o.skip, vms)
	if err != nil {
		return err
	}
	f, err := o.location.open(cmd, args[0], backup.Add)
	if err != nil {
		return err
	}
	defer f.Close()
	var failed error
	if whole {
		failed = o.saveSettings(cmd, c, site, f)
	}
	place := "folder"
	if target.IsURL(args[0]) {
		place = "target"
	}
	for _, vm := range vms {
		j := backup.Engine{To: f, VM: vm, Skip: skipped[vm].Skip, SkipNamed: skipped[vm].SkipNamed, Full: o.full, NoBase: o.noBase, Notes: o.notes, Note: cli.Note(cmd, vm)}
		if err := o.saveVM(cmd, c, j, place); err != nil {
			failed = errors.Join(failed, fmt.Errorf("VM %s was not backed up: %w", vm, err))
		}
		if ctx.Err() != nil {
			return cmp.Or(failed, ctx.Err())
		}
	}
	return failed
}

func (o *backupOptions) saveSettings(cmd *cobra.Command, c *client.Client, site *transfer.Site, f backup.Destination) (failed error) {
	for _, m := range site.Silent() {
		failed = errors.Join(failed, fmt.Errorf("node %s does not answer, so its local VMs are not backed up: %s", m.Name, cli.OneLine(m.Problem)))
	}
	users, err := usercmd.SavedUsers(cmd, c, o.secrets)
	if err != nil {
		failed = errors.Join(failed, fmt.Errorf("the users were not backed up: %w", err))
	}
	b, err := site.SaveSettings(cmd.Context(), f, users, o.notes)
	if err != nil {
		return errors.Join(failed, fmt.Errorf("the settings were not backed up: %w", err))
	}
	fmt.Fprintf(cmd.OutOrStdout(), "%s: the settings of %s\n", b.ID, cli.OneLine(b.Origin))
	for _, what := range b.Settings.Omitted {
		failed = errors.Join(failed, fmt.Errorf("not in the backup: %s", cli.OneLine(what)))
	}
	return failed
}

func (o *backupOptions) saveVM(cmd *cobra.Command, c *client.Client, j backup.Engine, place string) error {
	site, err := transfer.Survey(cmd.Context(), c) // the VM may have moved while others were copied
	if err == nil {
		j.Origin = site.Name
		c, err = site.Locate(j.VM, cli.From(cmd).Via != "")
	}
	if err != nil {
		return err
	}
	p, current := cli.NewProgress(nil, ""), math.MinInt
	j.Progress = func(disk int, done, total uint64) {
		if disk != current {
			p.End()
			p, current = cli.NewProgress(cmd.ErrOrStderr(), fmt.Sprintf("%s disk %d", j.VM, disk)), disk
		}
		p.Show(done, total)
	}
	b, err := transfer.Run(cmd.Context(), c, j)
	p.End()
	if err != nil {
		return err
	}
	s := summarize(b)
	fmt.Fprintf(cmd.OutOrStdout(), "%s: %s; disks of %s, %s received, %s added to the %s\n", b.ID, s.Kind, cli.Size(s.Size), cli.Size(s.Received), cli.Size(s.Stored), place)
	for _, what := range s.Omitted {
		j.Note("not in the backup: %s", what)
	}
	if name := b.VM.Snapshot.Name; name != "" && s.Kind == kindFull && !o.noBase {
		j.Note("the snapshot %s stays as the base of the next backup, and holds space in the pool for what the VM overwrites until then; --no-base leaves none", name)
	}
	return nil
}
