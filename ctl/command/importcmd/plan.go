package importcmd

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/errcode"
	"ringo/api/v1"
	"ringo/config/vmimport"
	"ringo/ctl/cli"
	"ringo/ctl/command/vmcmd"
	"ringo/internal/release"
	"ringo/storage/imagefile"
)

// importer plans imports for one node, and carries them out.
type importer struct {
	*importOptions
	cmd     *cobra.Command
	c       *client.Client
	node    string
	choices vmimport.Options
}

// CheckedPlan is a plan that the node has checked.
type CheckedPlan struct {
	*vmimport.Plan
	cannotStart bool // on this node, as it is defined
}

// importer asks the node what it has.
func (o *importOptions) importer(cmd *cobra.Command, c *client.Client, name string) (*importer, error) {
	if !slices.Contains([]string{"", v1.DevicesSource, v1.DevicesModern}, o.devices) {
		return nil, fmt.Errorf("%w: --devices: found %.40q, expected %s or %s", cli.ErrUsage, o.devices, v1.DevicesSource, v1.DevicesModern)
	}
	ctx := cmd.Context()
	node, err := c.Node().Get(ctx)
	if err != nil {
		return nil, err
	}
	if node.UploadFormats == "" {
		return nil, fmt.Errorf("node %s runs version %s, which cannot import an appliance; update it first", node.Name, cli.OneLine(node.Software))
	}
	choices := vmimport.Options{Name: name, Pool: o.pool, Machine: node.NewVMMachine, Nests: len(node.Machine.Nested) > 0, NewIdentity: o.newIdentity}
	choices.Devices, choices.BelowLevel05 = o.devices, release.ParseLevel(node.Level) < release.Level05
	if o.pool == "" {
		pools, err := c.Volumes().Pools(ctx)
		if err != nil {
			return nil, err
		}
		if len(pools) != 1 {
			return nil, fmt.Errorf("%w: the node has %d pools; say where the volumes go, with --pool", cli.ErrUsage, len(pools))
		}
		choices.Pool = pools[0].Name
	}
	networks, err := c.Node().Networks(ctx)
	if err != nil {
		return nil, err
	}
	choices.Networks.Given, choices.Networks.VLANs = vmimport.ParseNetworks(o.networks), v1.VLANNetworks(networks)
	for _, n := range networks {
		choices.Networks.Known = append(choices.Networks.Known, n.Name)
	}
	choices.Properties, err = o.givenProperties(cmd)
	return &importer{o, cmd, c, node.Name, choices}, err
}

// checkChoices refuses a network or a property that none of the VMs has.
func (m *importer) checkChoices(all ...*vmimport.System) error {
	var properties []vmimport.Property
	var networks []string
	for _, s := range all {
		properties, networks = append(properties, s.Properties...), append(networks, s.Networks()...)
		for _, n := range s.NICs {
			m.choices.Networks.Aliases = append(m.choices.Networks.Aliases, n.Alias)
		}
	}
	m.choices.Networks.Theirs = slices.Compact(slices.Sorted(slices.Values(networks)))
	return errors.Join(m.choices.Networks.Check(), vmimport.CheckKeys(properties, m.choices.Properties))
}

// tell prints notes about a source.
func (m *importer) tell(source string, notes ...[]string) {
	for _, text := range slices.Concat(notes...) {
		cli.Note(m.cmd, source)("%s", text)
	}
}

// plan makes a plan, and has the node check it. isOurs tells the volumes of an earlier run; it may be nil.
func (m *importer) plan(s *vmimport.System, isOurs func(v1.Volume) bool) (*CheckedPlan, error) {
	made, err := vmimport.Make(s, m.choices)
	if err != nil {
		return nil, err
	}
	p := &CheckedPlan{Plan: made}
	err = p.Check(m.cmd, m.c, isOurs)
	if LacksKey(err, "disconnected") && slices.ContainsFunc(s.NICs, func(n vmimport.NIC) bool { return n.Disconnected }) {
		for i := range s.NICs {
			s.NICs[i].Disconnected = false
		}
		if p, err = m.plan(s, isOurs); err == nil {
			p.Notes = append(p.Notes, "the node runs an earlier version of Ringo, which connects all NICs; --network THEIRS=none leaves those of a network out")
		}
		return p, err
	}
	for _, v := range p.Volumes {
		if v.Capacity == 0 || v.File.Size() == 0 {
			continue
		}
		if n := imagefile.DiskSize(v.File); n != 0 && n < v.Capacity {
			p.Notes = append(p.Notes, growth(v, n))
		}
	}
	return p, err
}

// growth says that a volume becomes larger than the disk in its file.
func growth(v vmimport.Volume, from uint64) string {
	return fmt.Sprintf("%.80q has a disk of %s; %s grows to the %s that the descriptor says", v.Name, cli.Size(from), v.Volume, cli.Size(v.Capacity))
}

// describe returns the definition, after comments that say what each volume is made of.
func (p *CheckedPlan) describe() []byte {
	var text []byte
	for _, v := range p.Volumes {
		source := strconv.Quote(v.Name)
		if v.Name == "" {
			source = "empty, " + cli.Size(v.Size)
		}
		text = fmt.Appendf(text, "# %s: %s\n", cli.OneLine(v.Volume), source)
	}
	return append(text, p.Definition...)
}

// LacksKey reports whether a node has refused a definition for a nested key that it does not know.
func LacksKey(err error, key string) bool {
	return err != nil && errcode.LacksKey(err.Error(), "."+key)
}

// Check has the node validate the definition and the names, before any disk is
// uploaded.
func (p *CheckedPlan) Check(cmd *cobra.Command, c *client.Client, isOurs func(v1.Volume) bool) error {
	ctx := cmd.Context()
	vms, err := c.VMs().List(ctx)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(vms, func(v v1.VM) bool { return v.Name == p.Name }) {
		return nameTaken("VM", p.Name)
	}
	volumes, err := c.Volumes().List(ctx)
	if err != nil {
		return err
	}
	for _, v := range p.Volumes {
		if slices.ContainsFunc(volumes, func(x v1.Volume) bool { return x.Name == v.Volume && (isOurs == nil || !isOurs(x)) }) {
			return nameTaken("volume", v.Volume)
		}
	}
	d, err := c.VMs().Define(ctx, v1.NewDefinition{Text: string(p.Definition), DryRun: true, Force: true})
	byKey := func(p v1.Problem) string { return p.Field }
	if err == nil {
		d.Warnings = slices.DeleteFunc(d.Warnings, func(p v1.Problem) bool { // the volumes are yet to be made
			return strings.HasPrefix(p.Field, "disks") || strings.HasPrefix(p.Field, "cdroms")
		})
		p.cannotStart = len(d.Warnings) > 0
		cli.WarnObstacles(cmd, d, byKey)
	} else if !cli.LacksRoute(err) {
		return cli.Explain(err, byKey)
	}
	version, text, err := vmcmd.ChangedSettings(ctx, c, vmcmd.AddVM(p.Name, p.Definition))
	if err == nil {
		_, err = c.Settings().Check(ctx, version, text)
	}
	return err
}

func nameTaken(kind, name string) error {
	return &v1.Error{Status: http.StatusConflict, Asked: "import", Found: fmt.Sprintf("there is a %s %s already", kind, name), Do: "give the new VM another NAME"}
}

// applyOrUndo makes the volumes and then the VM, or nothing.
func (m *importer) applyOrUndo(p *CheckedPlan) error {
	var made []string
	for _, v := range p.Volumes {
		err := m.create(v)
		// The node may finish it in spite of Ctrl-C or a broken connection. In a conflict it is another user's.
		if cli.ExitCode(err) != cli.ExitConflict {
			made = append(made, v.Volume)
		}
		if err != nil {
			return errors.Join(err, vmcmd.UndoUploads(m.cmd.Context(), m.c, made))
		}
	}
	if err := m.define(p); err != nil {
		return errors.Join(err, vmcmd.UndoUploads(m.cmd.Context(), m.c, made))
	}
	return nil
}

func (m *importer) define(p *CheckedPlan) error {
	done := fmt.Sprintf("%s: imported; start it with: ringoctl vm start %[1]s", p.Name)
	if p.cannotStart {
		done = fmt.Sprintf("%s: imported; change it with: ringoctl vm edit %[1]s", p.Name)
	}
	err := vmcmd.ChangeSettings(m.cmd, m.c, vmcmd.AddVM(p.Name, p.Definition), done)
	if err == nil {
		vmcmd.NoteAutostart(m.cmd, m.c, p.Name)
	}
	return err
}

func (m *importer) create(v vmimport.Volume) error {
	cmd, c, ctx := m.cmd, m.c, m.cmd.Context()
	if v.Name == "" {
		return c.Volumes().Create(ctx, v.Volume, vmimport.WholeSectors(v.Size))
	}
	p := cli.NewProgress(cmd.ErrOrStderr(), v.Volume)
	err := c.Upload(ctx, v.Volume, v.File, int64(v.File.Size()), p.Show)
	p.End()
	if err != nil || v.Capacity == 0 {
		return err
	}
	made, err := c.Volumes().Get(ctx, v.Volume)
	if err == nil && made.Size < v.Capacity {
		if imagefile.DiskSize(v.File) == 0 { // it is compressed, so the plan could not say so
			cli.Note(cmd, "warning")("%s", growth(v, made.Size))
		}
		err = c.Volumes().Resize(ctx, v.Volume, made.Version, vmimport.WholeSectors(v.Capacity))
	}
	if err != nil && ctx.Err() == nil { // it has all data
		cli.Note(cmd, v.Volume)("has the size of its image, and the descriptor says %s: %v", cli.Size(v.Capacity), err)
	}
	return ctx.Err()
}
