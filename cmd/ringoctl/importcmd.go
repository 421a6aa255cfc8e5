package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/bundle"
	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/ctl/ovf"
	"ringo/storage/imagefile"
)

// undoTime limits the removal of what a failed import has made.
const undoTime = time.Minute

// importOptions are the flags of vm import.
type importOptions struct {
	pool     string
	networks []string
	dryRun   bool
}

// importCommand makes a VM of an appliance.
func (r *remote) importCommand() *cobra.Command {
	var o importOptions
	c := &cobra.Command{
		Use: "import FILE.ova|FILE.ovf [NAME]", Args: atMost(1, 2), RunE: r.on(o.run),
		Short: "import an OVA or OVF appliance from this PC as a VM",
		Long: "Checks the appliance against its manifest, uploads its disks to the volumes NAME-disk0 and so on,\n" +
			"and defines the VM, which is not started and does not start with the node. Without NAME it gets the\n" +
			"appliance's name.",
		Example: "  ringoctl vm import router.ova --network 'VM Network=lan' --network DMZ=none",
	}
	c.Flags().StringVar(&o.pool, "pool", "", "the pool for the volumes (default: the node's only one)")
	c.Flags().StringArrayVar(&o.networks, "network", nil, "THEIRS=NETWORK maps a network of the appliance, NETWORK alone all others; none leaves the NICs out")
	c.Flags().BoolVar(&o.dryRun, "dry-run", false, "only check the appliance, and print the definition and the file of each volume")
	return c
}

func (o *importOptions) run(cmd *cobra.Command, c *client.Client, args []string) error {
	// The file that the user names may be a link; those that the descriptor names stay in its folder.
	file, err := filepath.EvalSymlinks(args[0])
	if err != nil {
		return err
	}
	files := &folder{ctx: cmd.Context(), path: filepath.Dir(file)}
	defer files.close()
	a, err := ovf.Read(filepath.Base(file), files.open)
	if err != nil {
		return fmt.Errorf("%s: %w", args[0], err)
	}
	name := append(args, "")[1]
	plan, err := o.checkedPlan(cmd, c, a, name)
	if lacksKey(err, "disconnected") {
		for i := range a.NICs {
			a.NICs[i].Disconnected = false
		}
		a.Notes = append(a.Notes, "the node runs an earlier version of Ringo, which connects all NICs; --network THEIRS=none leaves those of a network out")
		plan, err = o.checkedPlan(cmd, c, a, name)
	}
	if err != nil {
		return err
	}
	p := newProgress(cmd.ErrOrStderr(), "checksums")
	err = a.Verify(cmd.Context(), p.show)
	p.end()
	if err != nil {
		return fmt.Errorf("%s: %w", args[0], err)
	}
	for _, text := range slices.Concat(a.Notes, plan.notes) {
		note(cmd, args[0])("%s", text)
	}
	if o.dryRun {
		return writeSaved(cmd.OutOrStdout(), string(plan.describe()))
	}
	return plan.apply(cmd, c)
}

func (o *importOptions) checkedPlan(cmd *cobra.Command, c *client.Client, a *ovf.Appliance, name string) (*importPlan, error) {
	plan, err := o.plan(cmd.Context(), c, a, name)
	if err != nil {
		return nil, err
	}
	return plan, plan.check(cmd, c)
}

// lacksKey reports whether a node has refused a definition for a nested key that it does not know.
func lacksKey(err error, key string) bool {
	return err != nil && strings.Contains(err.Error(), "."+key+": "+bundle.ErrUnknownKey.Error())
}

// plan asks the node what it has.
func (o *importOptions) plan(ctx context.Context, c *client.Client, a *ovf.Appliance, name string) (*importPlan, error) {
	node, err := c.Node().Get(ctx)
	if err != nil {
		return nil, err
	}
	if node.UploadFormats == "" {
		return nil, fmt.Errorf("node %s runs version %s, which cannot import an appliance; update it first", node.Name, oneLine(node.Software))
	}
	pool := o.pool
	if pool == "" {
		pools, err := c.Volumes().Pools(ctx)
		if err != nil {
			return nil, err
		}
		if len(pools) != 1 {
			return nil, fmt.Errorf("%w: the node has %d pools; say where the volumes go, with --pool", errUsage, len(pools))
		}
		pool = pools[0].Name
	}
	all, err := c.Node().Networks(ctx)
	if err != nil {
		return nil, err
	}
	networks := networkMap{given: parseNetworks(o.networks)}
	for _, n := range all {
		networks.known = append(networks.known, n.Name)
	}
	return planImport(a, name, pool, node.NewVMMachine, networks)
}

// check has the node judge the definition and the names, before anything is sent.
func (p *importPlan) check(cmd *cobra.Command, c *client.Client) error {
	ctx := cmd.Context()
	vms, err := c.VMs().List(ctx)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(vms, func(v v1.VM) bool { return v.Name == p.name }) {
		return nameTaken("VM", p.name)
	}
	volumes, err := c.Volumes().List(ctx)
	if err != nil {
		return err
	}
	for _, v := range p.volumes {
		if slices.ContainsFunc(volumes, func(x v1.Volume) bool { return x.Name == v.name }) {
			return nameTaken("volume", v.name)
		}
	}
	d, err := c.VMs().Define(ctx, v1.NewDefinition{Text: string(p.definition), DryRun: true, Force: true})
	if byKey := func(p v1.Problem) string { return p.Field }; err == nil {
		d.Warnings = slices.DeleteFunc(d.Warnings, func(p v1.Problem) bool { // the volumes are yet to be made
			return strings.HasPrefix(p.Field, "disks") || strings.HasPrefix(p.Field, "cdroms")
		})
		p.cannotStart = len(d.Warnings) > 0
		warnObstacles(cmd, d, byKey)
	} else if !lacksRoute(err) {
		return explain(err, byKey)
	}
	version, text, err := changedSettings(ctx, c, addVM(p.name, p.definition))
	if err == nil {
		_, err = c.Settings().Check(ctx, version, text)
	}
	return err
}

func nameTaken(kind, name string) error {
	return &v1.Error{Status: http.StatusConflict, Asked: "import", Found: fmt.Sprintf("there is a %s %s already", kind, name), Do: "give the new VM another NAME"}
}

// apply makes the volumes and then the VM, or nothing.
func (p *importPlan) apply(cmd *cobra.Command, c *client.Client) error {
	var made []string
	for _, v := range p.volumes {
		err := v.create(cmd, c)
		// The node may finish it in spite of Ctrl-C or a broken connection. In a conflict it is another user's.
		if exitCode(err) != exitConflict {
			made = append(made, v.name)
		}
		if err != nil {
			return errors.Join(err, undoImport(cmd.Context(), c, made))
		}
	}
	done := fmt.Sprintf("%s: imported; start it with: ringoctl vm start %[1]s", p.name)
	if p.cannotStart {
		done = fmt.Sprintf("%s: imported; change it with: ringoctl vm edit %[1]s", p.name)
	}
	if err := changeSettings(cmd, c, addVM(p.name, p.definition), done); err != nil {
		return errors.Join(err, undoImport(cmd.Context(), c, made))
	}
	noteAutostart(cmd, c, p.name)
	return nil
}

func (v *importedVolume) create(cmd *cobra.Command, c *client.Client) error {
	ctx := cmd.Context()
	if v.Name == "" {
		return c.Volumes().Create(ctx, v.name, wholeSectors(v.Size))
	}
	p := newProgress(cmd.ErrOrStderr(), v.name)
	err := c.Upload(ctx, v.name, v.File, int64(v.File.Size()), p.show)
	if p.end(); err != nil || v.Capacity == 0 {
		return err
	}
	made, err := c.Volumes().Get(ctx, v.name)
	if err == nil && made.Size < v.Capacity {
		if imagefile.DiskSize(v.File) == 0 { // it is compressed, so the plan could not say so
			note(cmd, "warning")("%s", v.growth(made.Size))
		}
		err = c.Volumes().Resize(ctx, v.name, made.Version, wholeSectors(v.Capacity))
	}
	if err != nil && ctx.Err() == nil { // it has all data
		note(cmd, v.name)("has the size of its image, and the descriptor says %s: %v", size(v.Capacity), err)
	}
	return ctx.Err()
}

// wholeSectors rounds a size up for any pool.
func wholeSectors(n uint64) uint64 {
	const largestSector = 4096
	return (n + largestSector - 1) / largestSector * largestSector
}

// undoImport ends the uploads to these volumes, and deletes those that no VM names: the definition
// may have arrived although its answer did not.
func undoImport(ctx context.Context, c *client.Client, volumes []string) error {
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
