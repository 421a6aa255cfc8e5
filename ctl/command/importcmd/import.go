package importcmd

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/bundle"
	"ringo/api/client"
	"ringo/config/ovf"
	"ringo/config/vmimport"
	"ringo/control/imports/vmsource"
	"ringo/control/imports/vsphere"
	"ringo/ctl/cli"
	"ringo/ctl/localfile"
	"ringo/internal/charset"
	"ringo/internal/limits"
	"ringo/storage/diskimage"
	"ringo/storage/imagefile"
)

// importOptions are the flags of vm import.
type importOptions struct {
	pool         string
	networks     []string
	properties   []string
	propertyFile string
	dryRun       bool
	devices      string

	// The remaining options do not apply to appliances.
	byNode      directOptions
	newIdentity bool
	skip        []string
	server      vsphereOptions
}

// New returns ringoctl vm import, which imports the VMs of another hypervisor.
func New() *cobra.Command {
	var o importOptions
	c := &cobra.Command{
		Use: "import SOURCE... [NAME]", RunE: cli.OnNode(o.run),
		Args: func(cmd *cobra.Command, args []string) error { // an error must not quote an address, which may have a password
			if slices.ContainsFunc(args, isAddress) {
				return nil
			}
			return cli.Between(1, 2)(cmd, args)
		},
		Short: "import VMs from vSphere or a share, a .vmx file, or an OVA or OVF appliance",
		Long: "SOURCE is FILE.ova, FILE.ovf, FILE.vmx or its folder, or one or more vsphere://[USER@]HOST/VM, where VM is\n" +
			"a name or the end of an inventory path, and may have wildcards. share:SHARE/PATH names a .vmx file, a\n" +
			".conf file of Proxmox VE, a disk of Hyper-V, or their folder. The disks become the volumes NAME-disk0\n" +
			"and so on. The VM does not start with the node. Without NAME it keeps its name.\n" +
			"The node reads a share itself, and vSphere with --direct or --warm. Other imports from vSphere and of\n" +
			".vmx files go through this PC, and resume when the command is run again.",
	}
	f := c.Flags()
	f.StringVar(&o.pool, "pool", "", "the pool for the volumes (default: the node's only one)")
	f.StringArrayVar(&o.networks, "network", nil, "THEIRS=NETWORK[:VLAN] maps a network of the source, NETWORK alone all others; none leaves the NICs out")
	f.StringArrayVar(&o.properties, "property", nil, "KEY=VALUE sets an OVF property")
	f.StringVar(&o.propertyFile, "property-file", "", "a file with a KEY=VALUE on each line, for passwords; - is the standard input")
	f.BoolVar(&o.dryRun, "dry-run", false, "only list the obstacles, and print the definition and the file of each volume")
	f.StringVar(&o.devices, "devices", "", "source keeps the controllers, disk IDs and NICs; modern gives SATA, NVMe, virtio and e1000e, as 0.4 did (default: source)")
	f.BoolVar(&o.newIdentity, "new-identity", false, "give the VM a new UUID and new MAC addresses, as an appliance always gets")
	f.StringArrayVar(&o.skip, "skip-disk", nil, "leave out the disk or CD in this slot, such as scsi0:1")
	f.StringVar(&o.server.passwordFile, "password-file", "", "a file with the password for vSphere; - is the standard input (default: $"+PasswordVariable+", or ask)")
	f.StringVar(&o.server.ca, "source-ca", "", "a file with the authority of the vSphere server's certificate (default: those of this PC)")
	f.StringVar(&o.server.thumbprint, "thumbprint", "", "the SHA-256 or SHA-1 thumbprint of the vSphere server's certificate")
	f.BoolVar(&o.server.shutdown, "shutdown", false, "shut each running guest on vSphere down before its disks are copied")
	f.DurationVar(&o.server.shutdownTime, "shutdown-timeout", 10*time.Minute, "how long to wait for a guest; it is never powered off")
	f.BoolVar(&o.byNode.direct, "direct", false, "let the node read the disks from vSphere, also those with snapshots")
	f.BoolVar(&o.byNode.warm, "warm", false, "as --direct, and copy a running VM by snapshots; it ends when the guest is shut down, by you or by --shutdown")
	f.DurationVar(&o.byNode.syncInterval, "sync-interval", 15*time.Minute, "how often --warm copies the changes while it waits for you")
	f.BoolVar(&o.byNode.start, "start", false, "start the VM as soon as the node has imported it")
	f.IntVar(&o.byNode.vcpus, "vcpus", 0, "the number of vCPUs (default: the source's; 2 from Hyper-V)")
	f.StringVar(&o.byNode.memory, "memory", "", "the memory, such as 4G (default: the source's; 2G from Hyper-V)")
	f.StringVar(&o.byNode.os, "os", "", "linux or windows (default: the source's)")
	f.StringVar(&o.byNode.firmware, "firmware", "", "bios or uefi (default: the source's)")
	c.MarkFlagsMutuallyExclusive("source-ca", "thumbprint")
	return c
}

func isAddress(text string) bool { return vsphere.IsAddress(text) || isOnShare(text) }

func (o *importOptions) run(cmd *cobra.Command, c *client.Client, args []string) error {
	name := ""
	if last := len(args) - 1; last > 0 && !isAddress(args[last]) {
		args, name = args[:last], args[last]
	}
	m, err := o.importer(cmd, c, name)
	if err != nil {
		return err
	}
	if err := m.checkFlags(args); err != nil {
		return err
	}
	if slices.ContainsFunc(args, vsphere.IsAddress) {
		err = m.fromVSphere(args)
	} else if m.byNode.direct {
		err = m.fromShares(args)
	} else if vmx, failed := FindVMX(args[0]); failed != nil {
		err = failed
	} else if vmx != "" {
		err = m.importAll([]vmsource.Source{vmxSource(vmx)})
	} else if strings.EqualFold(filepath.Ext(args[0]), ".conf") {
		err = fmt.Errorf("%w: %s is a VM of Proxmox VE, which the node reads from a share; put it beside its disks, and give share:SHARE/PATH", cli.ErrUsage, args[0])
	} else {
		err = m.fromAppliance(args[0])
	}
	if _, wrong := errors.AsType[vmimport.ChoiceError](err); wrong {
		return fmt.Errorf("%w: %w", cli.ErrUsage, err)
	}
	return err
}

// givenProperties reads --property-file and --property. Its errors quote no value.
func (o *importOptions) givenProperties(cmd *cobra.Command) (map[string]string, error) {
	given := map[string]string{}
	if o.propertyFile != "" {
		text, err := cli.ReadInput(cmd, o.propertyFile, 2*limits.OVFEnvironment)
		if err != nil {
			return nil, err
		}
		for i, line := range strings.Split(string(bundle.ToUTF8(text)), "\n") {
			if line = strings.TrimSuffix(line, "\r"); strings.TrimSpace(line) == "" || line[0] == '#' {
				continue
			}
			key, value, ok := strings.Cut(line, "=")
			if !ok {
				return nil, fmt.Errorf("%s: line %d is not of the form KEY=VALUE", o.propertyFile, i+1)
			}
			given[strings.TrimSpace(key)] = value
		}
	}
	for _, pair := range o.properties {
		key, value, ok := strings.Cut(pair, "=")
		if !ok {
			return nil, fmt.Errorf("%w: --property takes KEY=VALUE", cli.ErrUsage)
		}
		given[key] = value
	}
	return given, nil
}

// askProperties asks at a terminal for the required properties that have no value.
func (m *importer) askProperties(all []vmimport.Property) error {
	if !cli.Asks(m.cmd) || m.dryRun {
		return nil
	}
	answers := map[string]string{}
	for _, p := range vmimport.Missing(all, m.choices.Properties) {
		prompt := cli.OneLine(limits.Cut(strings.TrimSpace(p.Label+" ("+p.Key+")"), limits.ProblemText))
		var err error
		if p.Password {
			answers[p.Key], err = cli.ReadSecret(m.cmd, "-", prompt)
		} else {
			answers[p.Key], err = cli.ReadLine(m.cmd, prompt)
		}
		if err != nil {
			return err
		}
	}
	maps.Copy(m.choices.Properties, answers)
	return nil
}

// fromAppliance imports an OVA or an OVF.
func (m *importer) fromAppliance(name string) error {
	if len(m.skip) > 0 {
		return fmt.Errorf("%w: --skip-disk is not for appliances", cli.ErrUsage)
	}
	// The file that the user names may be a link. The files that the descriptor
	// names must stay in its folder.
	file, err := filepath.EvalSymlinks(name)
	if err != nil {
		return err
	}
	files := &localfile.Folder{Context: m.cmd.Context(), Path: filepath.Dir(file)}
	defer files.Close()
	a, err := ovf.Read(filepath.Base(file), files.Open, charset.ToUTF8)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if err := prepareDisks(a); err != nil {
		return err
	}
	if err := m.checkChoices(&a.System); err != nil {
		return err
	}
	if err := m.askProperties(a.Properties); err != nil {
		return err
	}
	plan, err := m.plan(&a.System, nil)
	if err != nil {
		return err
	}
	p := cli.NewProgress(m.cmd.ErrOrStderr(), "checksums")
	err = a.Verify(m.cmd.Context(), p.Show)
	p.End()
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	a.NoteUnusedFiles()
	m.tell(name, a.Notes, plan.Notes)
	if m.dryRun {
		return cli.WriteSaved(m.cmd.OutOrStdout(), string(plan.describe()))
	}
	return m.applyOrUndo(plan)
}

// prepareDisks checks the disk images as far as that needs no decompression.
func prepareDisks(a *ovf.Appliance) (err error) {
	for _, disks := range [][]vmimport.Disk{a.Disks, a.Detached, a.CDROMs} {
		for i := range disks {
			d := &disks[i]
			if d.Name == "" {
				continue
			}
			extent := func(name string) (diskimage.File, error) { return a.Open(path.Join(path.Dir(d.Name), name)) }
			if d.File, err = localfile.PrepareUpload(d.File, extent); err == nil {
				err = imagefile.CheckCapacity(d.File, d.Capacity)
			}
			if err != nil {
				return fmt.Errorf("%q: %w", d.Name, err)
			}
		}
	}
	return nil
}
