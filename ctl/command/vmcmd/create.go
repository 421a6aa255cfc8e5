package vmcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/bundle"
	"ringo/api/client"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/ctl/localfile"
	"ringo/internal/limits"
	"ringo/internal/sshkey"
	"ringo/storage/diskimage"
	"ringo/storage/imagefile"
)

// createOptions are the flags of vm create.
type createOptions struct {
	v1.Provision
	file, image    string
	passwordFile   string
	unattend       string
	keyFiles, sets []string
	newDisks       []string
	dryRun         bool
	unrouted       bool // the node has release 0.3 or earlier, and clones only its own VMs
}

func createCommand() *cobra.Command {
	o := &createOptions{}
	c := &cobra.Command{
		Use: "create NAME [flags] | -f FILE", Args: cli.Between(0, 1), RunE: cli.OnNode(o.run),
		Short: "create a VM from a cloud image, an ISO, a template, another VM or a YAML file",
		Long: "With NAME, makes a VM with UEFI, one NIC and the volume NAME-disk0; a cloud image gets cloud-init.\n" +
			"The node checks everything before the upload begins, and a failure leaves nothing behind.\n" +
			"Without NAME, reads a definition with the keys of an entry of vms in ringo.yaml.",
	}
	f := c.Flags()
	f.StringVarP(&o.file, "file", "f", "-", "the definition; - reads the standard input")
	f.StringVar(&o.image, "image", "", "a cloud image on this PC or as share:SHARE/PATH, in any format that volume upload takes")
	f.StringVar(&o.ISO, "iso", "", "an installation medium: a file on this PC, POOL/NAME or share:SHARE/PATH")
	f.StringVar(&o.Template, "template", "", "a volume with a cloud image, as POOL/NAME; the disk is a clone of it")
	f.StringVar(&o.From, "from", "", "a template, a VM or VM@SNAPSHOT to clone; the other flags change the clone")
	f.BoolVar(&o.Linked, "linked", false, "with --from TEMPLATE: share its data instead of copying it")
	f.BoolVar(&o.KeepTPM, "keep-tpm", false, "with --from: copy the TPM with its identity and keys")
	cli.AddDecryptFlag(c, &o.Decrypt)
	f.Var((*cli.SizeFlag)(&o.Memory), "memory", "RAM (default: 2G)")
	f.IntVar(&o.VCPUs, "vcpus", 0, "processors (default: 1)")
	f.Int("vcpus-max", 0, "the limit of vCPU hot-add (default: 8 or twice --vcpus, at most the node's CPUs; none for Windows)")
	f.Int("cores-per-socket", 0, "divide the processors into sockets of this size (default: one socket)")
	f.Bool("agent", true, "a port for qemu-guest-agent; --agent=false leaves it out")
	f.StringVar(&o.OS, "os", "", "linux or windows")
	f.StringVar(&o.Firmware, "firmware", "", "uefi or bios (default: uefi)")
	f.Bool("nested", false, "nested virtualization: the guest can run a hypervisor")
	f.Bool("tpm", false, "a TPM 2.0 (default: for Windows with UEFI; --tpm=false leaves it out)")
	f.Var((*cli.SizeFlag)(&o.Disk), "disk", "the size of the disk (default: that of the image, or 32G)")
	f.StringVar(&o.Pool, "pool", "", "the pool for the disk (default: that of the original, or the only one)")
	f.StringArrayVar(&o.newDisks, "add-disk", nil, "a further, empty disk, as SIZE[,pool=POOL][,bus=BUS]")
	f.StringVar(&o.Network, "network", "", "the network of the NIC, or none (default: the only one)")
	f.IntVar(&o.VLAN, "vlan", 0, "the VLAN of the NIC")
	f.StringSliceVar(&o.Address, "address", nil, "the guest's address, such as 192.168.1.7/24 (default: DHCP)")
	f.StringSliceVar(&o.Gateway, "gateway", nil, "the guest's gateway")
	f.StringSliceVar(&o.DNS, "dns", nil, "the guest's name servers")
	f.StringArrayVar(&o.keyFiles, "ssh-key", nil, "a file with public keys that may log in as the guest's user")
	f.StringVar(&o.User, "user", "", "the guest's user (default: the image's, such as debian)")
	f.StringVar(&o.passwordFile, "password-file", "", "a file with that user's password; - asks for it, or reads the standard input")
	f.StringVar(&o.unattend, "unattend", "", "a file with the answers for Windows Setup or sysprep")
	f.StringSliceVar(&o.Tags, "tag", nil, "a tag")
	f.StringVar(&o.Notes, "notes", "", "notes, as free text")
	f.String("folder", "", "where the page files the VM, such as Shop/Databases")
	f.StringArrayVar(&o.sets, "set", nil, "any other key of the definition, as KEY=VALUE")
	f.BoolVar(&o.Protect, "protect", false, "make it an HA VM")
	f.BoolVar(&o.Start, "start", false, "start it")
	f.BoolVar(&o.dryRun, "dry-run", false, "only check, and print the definition")
	return c
}

func (o *createOptions) run(cmd *cobra.Command, c *client.Client, args []string) error {
	if len(args) == 0 {
		for _, name := range []string{"image", "iso", "template", "from", "linked", "keep-tpm", "memory", "vcpus", "vcpus-max", "cores-per-socket", "agent", "os", "firmware", "tpm", "nested", "disk", "add-disk", "folder", "pool", "network", "vlan", "address", "gateway", "dns", "ssh-key", "user", "password-file", "unattend", "tag", "notes", "set", "protect", "start"} {
			if cmd.Flags().Changed(name) {
				return fmt.Errorf("%w: --%s needs the VM's NAME, and does not go with a file", cli.ErrUsage, name)
			}
		}
		return defineByFile(cmd, c, o.file, o.dryRun)
	}
	if cmd.Flags().Changed("file") {
		return fmt.Errorf("%w: found NAME and -f; the file has the name", cli.ErrUsage)
	}
	o.Name = args[0]
	path, err := o.complete(cmd.Context())
	if err != nil {
		return err
	}
	if o.Password, err = readGuestPassword(cmd, o.passwordFile); err != nil {
		return err
	}
	for _, key := range []string{"agent", "vcpus-max", "cores-per-socket", "tpm", "nested", "folder"} {
		if f := cmd.Flags().Lookup(key); f.Changed {
			o.Edits = append(o.Edits, v1.Edit{Op: v1.EditSet, Key: key, Value: f.Value.String()})
		}
	}
	var file diskimage.File
	if path != "" {
		files := &localfile.Folder{Context: cmd.Context(), Path: filepath.Dir(path)}
		defer files.Close()
		if file, err = o.openUpload(filepath.Base(path), files); err != nil {
			return fmt.Errorf("--%s %s: %w", o.Upload, path, err)
		}
		localfile.WarnOfOverlays(cmd, path)
	}
	plan, err := o.check(cmd.Context(), c)
	if err != nil {
		return cli.Explain(cli.NeedsUpdate(err), o.flagOf)
	}
	if o.dryRun {
		return cli.WriteSaved(cmd.OutOrStdout(), plan.Text)
	}
	if err := o.provision(cmd, c, plan.Upload, file); err != nil {
		return err
	}
	done := "created; start it with: ringoctl vm start " + o.Name
	if o.Start {
		done = "created and started"
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s: %s\n", o.Name, done)
	if o.From != "" && !o.Protect {
		NoteAutostart(cmd, c, o.Name)
	}
	return err
}

// check has the node check the request. It adapts the request if the node runs
// an earlier release.
func (o *createOptions) check(ctx context.Context, c *client.Client) (plan v1.ProvisionPlan, err error) {
	if o.From != "" {
		plan, err = c.VMs().CheckProvisionFrom(ctx, o.From, o.Provision)
		if o.unrouted = cli.LacksRoute(err); !o.unrouted {
			return plan, err
		}
	}
	plan, err = c.VMs().CheckProvision(ctx, o.Provision)
	switch {
	case o.FileName == "":
	case v1.CodeOf(err) == errcode.UnknownField:
		o.FileName = ""
		return o.check(ctx, c)
	default:
		_, o.FileName, _ = strings.Cut(plan.Upload, "/")
	}
	return plan, err
}

// complete turns flags into the fields of the request, and gives the file to upload, if any.
func (o *createOptions) complete(ctx context.Context) (path string, err error) {
	if o.Edits, err = assignments(o.sets); err != nil {
		return "", err
	}
	for _, value := range o.newDisks {
		k, err := parseNewDisk(value)
		if err != nil {
			return "", err
		}
		o.NewDisks = append(o.NewDisks, k)
	}
	if o.From, o.Snapshot, err = cutSnapshot(o.From); err != nil {
		return "", err
	}
	if o.unattend != "" {
		text, err := readUnattend(ctx, o.unattend)
		if err != nil {
			return "", fmt.Errorf("--unattend %s: %w", o.unattend, err)
		}
		o.Edits = append(o.Edits, v1.Edit{Op: v1.EditSet, Key: "unattend", Value: text})
	}
	for _, name := range o.keyFiles {
		keys, err := readSSHKeys(ctx, name)
		if err != nil {
			return "", fmt.Errorf("--ssh-key: %w", err)
		}
		o.SSHKeys = append(o.SSHKeys, keys...)
	}
	_, absent := os.Stat(o.ISO)
	switch {
	case strings.HasPrefix(o.image, bundle.SharePrefix):
		o.Image = o.image
		return "", nil
	case o.image != "":
		o.Upload, path = v1.UploadImage, o.image
	case o.ISO != "" && !strings.HasPrefix(o.ISO, bundle.SharePrefix) && (absent == nil || strings.Count(o.ISO, "/") != 1):
		o.Upload, path = v1.UploadISO, o.ISO
		o.FileName = filepath.Base(path)
		o.ISO = ""
	default:
		return "", nil
	}
	if path, err = filepath.EvalSymlinks(path); err != nil {
		return "", fmt.Errorf("--%s: %w", o.Upload, err)
	}
	return path, nil
}

// readGuestPassword reads the file of --password-file, if one is named.
func readGuestPassword(cmd *cobra.Command, file string) (string, error) {
	if file == "" {
		return "", nil
	}
	password, err := cli.ReadSecret(cmd, file, "password of the guest's user")
	if err == nil && password == "" {
		err = errors.New("the password is empty")
	}
	if err != nil {
		return "", fmt.Errorf("--password-file: %w", err)
	}
	return password, nil
}

// readUnattend reads an answer file in UTF-8 or UTF-16.
func readUnattend(ctx context.Context, name string) (string, error) {
	data, err := cli.ReadFile(ctx, name, limits.TextFile)
	if err != nil {
		return "", err
	}
	text := strings.ReplaceAll(string(bundle.ToUTF8(data)), "\r\n", "\n") // as any XML parser does
	return text, bundle.CheckUnattend(text)
}

// readSSHKeys reads a file with public keys. A private key never leaves this PC.
func readSSHKeys(ctx context.Context, name string) (keys []string, err error) {
	text, err := cli.ReadFile(ctx, name, limits.TextFile)
	if err != nil {
		return nil, err
	}
	if keys, err = sshkey.Read(string(bundle.ToUTF8(text))); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return keys, nil
}

// openUpload checks the file as far as that needs no decompression.
func (o *createOptions) openUpload(name string, files *localfile.Folder) (diskimage.File, error) {
	file, err := files.Open(name)
	if err == nil {
		file, err = localfile.PrepareUpload(file, files.Open)
	}
	if err != nil {
		return file, err
	}
	if least := imagefile.DiskSize(file); o.Upload == v1.UploadImage && o.Disk != 0 && o.Disk < least {
		return file, fmt.Errorf("its disk has %s, more than --disk %s", cli.Size(least), cli.Size(o.Disk))
	}
	return file, nil
}

// provision uploads the file to a volume, unless that is empty, and has the node make the VM.
func (o *createOptions) provision(cmd *cobra.Command, c *client.Client, volume string, file diskimage.File) (err error) {
	if volume != "" {
		p := cli.NewProgress(cmd.ErrOrStderr(), volume)
		err = c.Upload(cmd.Context(), volume, file, int64(file.Size()), p.Show)
		p.End()
		if cli.ExitCode(err) == cli.ExitConflict { // the volume is another user's
			return err
		}
	}
	var task v1.Task
	if o.From != "" && !o.unrouted {
		task, err = c.VMs().ProvisionFrom(cmd.Context(), o.From, o.Provision)
	} else if err == nil {
		task, err = c.VMs().Provision(cmd.Context(), o.Provision)
	}
	if err == nil {
		err = cli.Follow(cmd, c, &task)
	}
	if err == nil && o.From != "" {
		noteClone(cmd, c, task, o.Name)
	}
	if err != nil && volume != "" {
		if task.ID != "" {
			awaitEnd(cmd.Context(), c, task.ID) // until then its VM may name the volume
		}
		return errors.Join(cli.Explain(err, o.flagOf), UndoUploads(cmd.Context(), c, []string{volume}))
	}
	return cli.Explain(err, o.flagOf)
}

// flagOf names the flag that a problem is about.
func (o *createOptions) flagOf(p v1.Problem) string {
	for i, e := range o.Edits {
		if e.Key == p.Field && i >= len(o.sets) {
			return "--" + e.Key
		} else if e.Key == p.Field {
			return "--set " + e.Key
		}
	}
	switch p.Field {
	case "":
		return ""
	case "name":
		return "NAME"
	case "new-disks":
		return "--add-disk"
	case "password":
		return "--password-file"
	case "tags", "ssh-keys":
		return "--" + strings.TrimSuffix(p.Field, "s")
	case "memory", "vcpus", "os", "firmware", "disk", "pool", "network", "vlan", "address", "gateway", "dns", "user", "notes", "protect", "start", "iso", "image", "template", "from", "linked":
		return "--" + p.Field
	}
	return p.Field
}

// UndoUploads cancels the uploads to volumes, and deletes the volumes that no
// VM uses. A VM may use one after all: the node may have stored the definition
// although its answer was lost.
func UndoUploads(ctx context.Context, c *client.Client, volumes []string) error {
	if len(volumes) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), undoTime)
	defer cancel()
	uploads, err := client.Get[[]v1.Upload](ctx, c, "/v1/uploads")
	for _, u := range uploads {
		if slices.Contains(volumes, u.Volume) {
			_ = c.Tasks().Cancel(ctx, u.Task) // it may have ended
			_ = c.Wait(ctx, u.Task, nil)
		}
	}
	all, listed := c.Volumes().List(ctx)
	for _, v := range all {
		if slices.Contains(volumes, v.Name) && v.UsedBy == "" {
			err = errors.Join(err, c.Volumes().Delete(ctx, v.Name, v.Version))
		}
	}
	if err = errors.Join(err, listed); err != nil {
		return fmt.Errorf("the volumes %q may be left; remove them with ringoctl volume delete: %w", volumes, err)
	}
	return nil
}

// undoTime limits the removal of what a failed import has made.
const undoTime = time.Minute

// awaitEnd waits for a task that has failed or was canceled, also after Ctrl-C.
func awaitEnd(ctx context.Context, c *client.Client, task string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), undoTime)
	defer cancel()
	_ = c.Wait(ctx, task, nil) // the caller has its error
}
