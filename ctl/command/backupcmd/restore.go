package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/config/vmimport"
	"ringo/control/backup"
	"ringo/ctl/cli"
	"ringo/ctl/command/vmcmd"
	"ringo/ctl/transfer"
	"ringo/internal/release"
)

// restoreOptions are the flags of backup restore.
type restoreOptions struct {
	pool, into, format                       string
	disks                                    []int
	networks                                 []string
	keepIdentity, newIdentity, local, dryRun bool
	replace, discardTPM, live                bool
}

func backupRestoreCommand() *cobra.Command {
	o := restoreOptions{}
	c := cli.Irreversible("The definition of the VM is replaced for good, and with --discard-tpm its TPM. Its volumes go to the trash.", &cobra.Command{
		Use: "restore FOLDER|URL VM|ID [NAME]", Args: cli.Between(2, 3),
		Short: "restore a VM from a backup, or write out its disks or the settings",
		Long: "Makes new volumes and a new VM, or replaces one with --replace. Only --live starts it. With a VM's name it takes\n" +
			"the newest backup. Under another NAME, or beside its original, the VM gets a new ID, UUID and MAC addresses.\n" +
			"With --into it needs no node, and writes disk images on this PC.",
	}, "replace")
	c.Flags().StringVar(&o.pool, "pool", "", "the pool for the volumes (default: the one that each was in, or the node's only one)")
	c.Flags().StringArrayVar(&o.networks, "network", nil, "OLD=NEW connects the NICs of a network to another one, NEW alone all others")
	c.Flags().BoolVar(&o.keepIdentity, "keep-identity", false, "keep the UUID and the MAC addresses under another name, or beside the original, too")
	c.Flags().BoolVar(&o.newIdentity, "new-identity", false, "take a new ID, a new UUID and new MAC addresses under the same name too")
	c.Flags().BoolVar(&o.local, "local", false, "make an HA VM a local one")
	c.Flags().BoolVar(&o.dryRun, "dry-run", false, "only check, and print the definition")
	c.Flags().StringVar(&o.into, "into", "", "the new folder on this PC that gets the VM's disk images, or the files of _settings")
	c.Flags().StringVar(&o.format, "format", imageRaw, "with --into: the format of the images, raw or qcow2")
	c.Flags().BoolVar(&o.replace, "replace", false, "replace the stopped VM of that name; those of its volumes that the backup replaces go to the trash")
	c.Flags().IntSliceVar(&o.disks, "disk", nil, "restore only these disks, by their numbers from 0, as new volumes; with --replace they take the place of the VM's")
	c.Flags().BoolVar(&o.discardTPM, "discard-tpm", false, "with --replace: discard that VM's TPM for good, if the backup has another or none")
	c.Flags().BoolVar(&o.live, "live", false, "with --target: start the VM at once, and fetch its disks while it runs")
	confirm := c.PreRunE
	c.PreRunE = func(cmd *cobra.Command, args []string) error {
		if o.live && !cmd.Flags().Changed("target") {
			return fmt.Errorf("%w: --live needs --target, since the node has to read the backup itself", cli.ErrUsage)
		}
		return confirm(cmd, args)
	}
	return orOnTarget(inBackups(c, toRead, o.run), cli.Between(1, 2), o.fromTarget, "pool", "network", "keep-identity", "new-identity", "local", "replace", "discard-tpm", "disk", "dry-run", "live")
}

func (o *restoreOptions) run(cmd *cobra.Command, f transfer.Location, args []string) error {
	if err := cmp.Or(o.check(cmd), o.checkInto(cmd, args)); err != nil {
		return err
	}
	b, err := f.Find(cmd.Context(), args[0])
	switch {
	case err != nil:
		return err
	case b.Settings != nil && o.into == "":
		return fmt.Errorf("%w: --into FOLDER is needed for %s", cli.ErrUsage, backup.SettingsName)
	case b.Settings != nil && len(o.disks) > 0:
		return fmt.Errorf("%w: %s has no disks", cli.ErrUsage, backup.SettingsName)
	case b.Settings != nil:
		return WriteSettings(cmd.OutOrStdout(), b.Settings, o.into)
	}
	if len(o.disks) > 0 { // damage in other disks does not matter
		if b.VM.Disks, err = b.Select(o.disks); err != nil {
			return err
		}
	}
	if err := f.Check(cmd.Context(), b); err != nil {
		return err
	}
	if o.into != "" {
		return writeImages(cmd, f, b, o.into, o.format)
	}
	if b.VM.ID == "" {
		all, _, _ := f.List(cmd.Context(), []string{b.Name}, false) // without them, the VM merely gets a new ID
		b.Identify(all)
	}
	return cli.OnNode(func(cmd *cobra.Command, c *client.Client, _ []string) error {
		t := backup.Target{
			Pool: o.pool, Networks: vmimport.ParseNetworks(o.networks), Identity: backup.ChooseIdentity(o.wantsNewIdentity()),
			Replace: o.replace, DiscardTPM: o.discardTPM, Disks: o.disks,
		}
		if t.VMs, err = c.On("").VMs().ListCluster(cmd.Context()); err != nil {
			return err
		}
		t.Name = cmp.Or(append(args, "")[1], t.DefaultName(b, args[0]))
		c, err := o.nodeFor(cmd, c, t.Name)
		if err != nil {
			return err
		}
		p, err := o.plan(cmd.Context(), c, b, t)
		if err != nil {
			return err
		}
		for _, text := range p.Notes {
			cli.Note(cmd, p.Name)("%s", text)
		}
		if o.dryRun {
			return cli.WriteSaved(cmd.OutOrStdout(), p.Text)
		}
		if err := restoreVM(cmd, c, f, b, p); err != nil {
			return err
		}
		if p.Text == "" {
			for _, v := range p.Volumes {
				fmt.Fprintf(cmd.OutOrStdout(), "%s: restored from %s\n", v.Name, cli.OneLine(b.ID))
			}
			return nil
		}
		fmt.Fprintf(cmd.OutOrStdout(), "%s: restored from %s; start it with: ringoctl vm start %[1]s\n", p.Name, cli.OneLine(b.ID))
		defer vmcmd.NoteAutostart(cmd, c, p.Name)
		return o.protect(cmd, c, b, p.Name)
	})(cmd, nil)
}

// wantsNewIdentity returns nil if the user has not said whether the VM gets a new identity.
func (o *restoreOptions) wantsNewIdentity() *bool {
	if !o.keepIdentity && !o.newIdentity {
		return nil
	}
	return &o.newIdentity
}

// check refuses flags that contradict each other.
func (o *restoreOptions) check(cmd *cobra.Command) error {
	if o.keepIdentity && o.newIdentity {
		return fmt.Errorf("%w: --keep-identity and --new-identity contradict each other", cli.ErrUsage)
	}
	for _, flag := range []string{"network", "keep-identity", "new-identity", "local", "discard-tpm"} {
		if len(o.disks) > 0 && cmd.Flags().Changed(flag) {
			return fmt.Errorf("%w: --disk restores only disks, so it takes no --%s", cli.ErrUsage, flag)
		}
	}
	return nil
}

// checkInto refuses what does not go with --into, or needs it.
func (o *restoreOptions) checkInto(cmd *cobra.Command, args []string) error {
	switch {
	case o.format != imageRaw && o.format != imageQcow2:
		return fmt.Errorf("%w: --format: found %q, expected raw or qcow2", cli.ErrUsage, o.format)
	case o.into == "" && cmd.Flags().Changed("format"):
		return fmt.Errorf("%w: --format needs --into", cli.ErrUsage)
	case o.into == "" || transfer.NamesOf(args)[0] == backup.SettingsName:
		return nil
	case len(args) > 1:
		return fmt.Errorf("%w: --into makes no VM, so it takes no NAME", cli.ErrUsage)
	}
	for _, flag := range []string{"pool", "network", "keep-identity", "new-identity", "local", "dry-run", "replace", "discard-tpm"} {
		if cmd.Flags().Changed(flag) {
			return fmt.Errorf("%w: --into makes no VM, so it takes no --%s", cli.ErrUsage, flag)
		}
	}
	return nil
}

// plan has the node judge the definition and the volumes, before anything is sent.
func (o *restoreOptions) plan(ctx context.Context, c *client.Client, b *backup.Backup, t backup.Target) (*backup.Plan, error) {
	pools, err := c.Volumes().Pools(ctx)
	if err != nil {
		return nil, err
	}
	for _, p := range pools {
		t.Pools = append(t.Pools, p.Name)
	}
	volumes, err := c.Volumes().List(ctx)
	if err != nil {
		return nil, err
	}
	for _, v := range volumes {
		t.Volumes = append(t.Volumes, v.Name)
	}
	networks, err := c.Node().Networks(ctx)
	if err != nil {
		return nil, err
	}
	t.VLANs, t.Groups = map[string]int{}, map[string][]string{}
	for _, n := range networks {
		t.AddNetwork(n.Name, n.FormerNames)
		if n.On != "" {
			t.VLANs[n.Name] = n.GuestVLAN
		}
	}
	shares, _ := c.Shares().Local(ctx) // an earlier version has no shares
	for _, s := range shares {
		t.Shares = append(t.Shares, s.Name)
	}
	firewall, _ := c.Firewall().Local(ctx) // an earlier version has no firewall
	for _, g := range firewall.Groups {
		t.Groups[g.Name] = g.Tags
	}
	site, err := transfer.Survey(ctx, c)
	if err != nil {
		return nil, err
	}
	t.Site = site.Name
	p, err := backup.NewPlan(b, t)
	if err != nil {
		return nil, err
	}
	if slices.Contains(site.VMs(), t.Name) && !o.replace && !p.DisksOnly && !p.Lost { // on any node of the cluster
		return nil, &v1.Error{Status: http.StatusConflict, Found: "there is a VM " + t.Name + " already", Do: "give the restored VM another NAME, or --replace that one"}
	}
	node, err := c.Node().Get(ctx)
	if err != nil {
		return nil, err
	}
	if !hasIDs(node.Level) {
		p.Identity = v1.VMIdentity{} // an earlier release refuses the field
	}
	effects, err := fitPlan(ctx, c, p)
	if err != nil {
		return nil, err
	}
	p.Notes = append(p.Notes, effects...)
	check := p.RestoreVM
	check.Check = true
	return p, transfer.ExplainOld(c.Exports().Restore(ctx, check))
}

// hasIDs reports whether VMs have IDs at a node's level.
func hasIDs(level string) bool {
	var major, minor int
	_, _ = fmt.Sscanf(level, "%d.%d", &major, &minor) // the first releases name no level
	return major > 0 || release.Level(minor) >= release.Level05
}

// fitPlan adapts a plan to the VM that it replaces, if any.
func fitPlan(ctx context.Context, c *client.Client, p *backup.Plan) (notes []string, err error) {
	if !p.Replace {
		return nil, nil
	}
	present, err := c.VMs().Text(ctx, p.Name)
	if err != nil {
		return nil, err
	}
	return p.Fit(present.Text)
}

// restoreVM makes the volumes and then the VM, or nothing.
func restoreVM(cmd *cobra.Command, c *client.Client, f transfer.Location, b *backup.Backup, p *backup.Plan) error {
	var made []string
	for i, v := range p.Volumes {
		err := uploadBackedUp(cmd, c, v.Name, f.Reader(cmd.Context(), b, &p.Disks[i]), p.Disks[i].Size)
		if cli.ExitCode(err) != cli.ExitConflict { // else it is another user's
			made = append(made, v.Name)
		}
		if err != nil {
			return errors.Join(fmt.Errorf("volume %s: %w", v.Name, err), vmcmd.UndoUploads(cmd.Context(), c, made))
		}
	}
	if _, err := fitPlan(cmd.Context(), c, p); err != nil {
		return errors.Join(err, vmcmd.UndoUploads(cmd.Context(), c, made))
	} else if p.Text == "" {
		return nil
	}
	if err := c.Exports().Restore(cmd.Context(), p.RestoreVM); err != nil && p.Replace {
		return fmt.Errorf("%w; the restored volumes stay, since the VM may have them now: %s", err, strings.Join(made, ", "))
	} else if err != nil {
		return errors.Join(err, vmcmd.UndoUploads(cmd.Context(), c, made))
	}
	return nil
}

func uploadBackedUp(cmd *cobra.Command, c *client.Client, volume string, disk transfer.DiskReader, size uint64) error {
	ctx, fail := context.WithCancelCause(cmd.Context())
	defer fail(nil)
	p := cli.NewProgress(cmd.ErrOrStderr(), volume)
	defer p.End()
	if err := c.UploadAs(ctx, volume, v1.FormatRaw, failingReader{disk, fail}, int64(size), p.Show); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	return nil
}

// failingReader ends an upload at the first error, which would else be tried again.
type failingReader struct {
	transfer.DiskReader
	fail func(error)
}

func (r failingReader) ReadAt(p []byte, off int64) (int, error) {
	n, err := r.DiskReader.ReadAt(p, off)
	if err != nil && err != io.EOF {
		r.fail(err)
	}
	return n, err
}

// protect makes a restored VM an HA VM if it was one.
func (o *restoreOptions) protect(cmd *cobra.Command, c *client.Client, b *backup.Backup, name string) error {
	if b.VM.Protection == nil || o.local || o.replace { // a replaced VM stays what it is
		return nil
	}
	site, err := transfer.Survey(cmd.Context(), c)
	if err == nil && site.Cluster == nil {
		cli.Note(cmd, name)("it was an HA VM, and is a local one, since the node is in no cluster")
		return nil
	}
	var p v1.Protect
	var notes []string
	if err == nil {
		p, notes, err = b.VM.Protection.For(site.Cluster.Members)
	}
	for _, text := range notes {
		cli.Note(cmd, name)("%s", text)
	}
	if err == nil {
		err = c.VMs().Protect(cmd.Context(), name, client.Any, p)
	}
	if err != nil {
		return fmt.Errorf("VM %s is restored, but without HA (--local leaves HA off): %w", name, err)
	}
	return nil
}
