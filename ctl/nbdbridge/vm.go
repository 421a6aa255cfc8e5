package nbdbridge

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/ctl/nbd"
	"ringo/internal/vmid"
)

// bitmapName is the name of each disk's dirty bitmap. It is the same in every run, so a program need not be told.
const bitmapName = "since"

// The values of DiskDescription.Mode.
const (
	Full        = "full"
	Incremental = "incremental"
)

// VMDescription is what a program needs to know of a VM that is served.
type VMDescription struct {
	VM         string            `json:"vm"`
	Made       time.Time         `json:"made"`
	Checkpoint string            `json:"checkpoint,omitempty"`
	Expires    time.Time         `json:"expires,omitzero"` // of the checkpoint
	Since      string            `json:"since,omitempty"`
	Disks      []DiskDescription `json:"disks"`
	Omitted    []string          `json:"omitted,omitempty"`
	// Restore is the body of POST /v1/restores, which defines the VM once its volumes are written.
	Restore    v1.RestoreVM  `json:"restore"`
	Definition v1.Definition `json:"definition"`
}

// DiskDescription is one NBD export of a VM.
type DiskDescription struct {
	Export  string `json:"export"`
	URI     string `json:"uri"`
	Source  string `json:"source"`
	Size    uint64 `json:"size"`
	Sector  uint32 `json:"sector"`
	Mode    string `json:"mode"`
	WhyFull string `json:"why-full,omitempty"`
}

// VM is a request to serve a VM's disks.
type VM struct {
	Name string
	// Export may have a snapshot, disks to skip, and a key with its checkpoint. Its base is Since.
	Export v1.NewExport
	Since  Checkpoint
}

// servedVM is an open export.
type servedVM struct {
	VM
	export   v1.Export
	selector string // outlasts a rename
	// control and data talk to the node that has the export. A request for the VM would follow its migration.
	control, data *client.Client
}

// ServeVM serves the disks of a VM at one instant, read-only.
func (s *Session) ServeVM(ctx context.Context, c *client.Client, vm VM) error {
	e, err := s.open(ctx)
	if err != nil {
		return err
	}
	defer e.close()
	vm.Export.Base = vm.Since.SnapshotRef
	x, err := c.Exports().Open(ctx, vm.Name, vm.Export)
	if err != nil {
		return err
	}
	v := &servedVM{VM: vm, export: x, selector: vmid.Ref{ID: vmid.ID(x.Identity.ID), Name: vm.Name}.Selector(), control: c}
	if x.Node != "" {
		v.control = c.On(x.Node)
	}
	v.data = v.control.Parallel(connections)
	defer v.data.Close()
	description := v.describe(e.socket)
	err = v.serve(ctx, e, description)

	ctx, cancel := afterInterrupt(ctx)
	defer cancel()
	if failed := v.control.Exports().Close(ctx, v.selector, x.ID); err == nil && failed != nil {
		err = fmt.Errorf("what was read may not be of one instant: %w", failed)
	}
	if err != nil && v.hasMigrated(ctx, c) {
		s.Note("it has left the node %s during the run, which may be the cause of the failure", cli.OneLine(x.Node))
	}
	if err == nil && len(s.Program) > 0 {
		err = s.Print(description)
	}
	// Without a program, only the next run tells which checkpoint the client needs.
	if description.Checkpoint != "" && (err != nil || len(s.Program) > 0) {
		if failed := v.dropCheckpoints(ctx, c, err == nil); failed != nil {
			s.Note("a checkpoint that is of no more use stays until the next run, or until it expires: %v", failed)
		}
	}
	return err
}

func (v *servedVM) serve(ctx context.Context, e *endpoint, description *VMDescription) error {
	if len(v.export.Disks) == 0 {
		return errors.New("the VM has no disk that can be served: only volumes, LUNs and disks of the machine can")
	}
	if err := v.touch(ctx); err != nil {
		return err
	}
	var exports []*nbd.Export
	for i, d := range v.export.Disks {
		about := description.Disks[i]
		exports = append(exports, v.exportOf(d, about))
		if v.Since.Name != "" && about.Mode == Full {
			e.Note("%s is full: %s", about.Export, cli.OneLine(about.WhyFull))
		}
	}
	for _, what := range v.export.Omitted {
		e.Note("not served: %s", cli.OneLine(what))
	}
	return e.serve(ctx, exports, description, v.touch)
}

// hasMigrated reports whether the VM is known to have left the export's node. The role export may not ask.
func (v *servedVM) hasMigrated(ctx context.Context, c *client.Client) bool {
	if v.export.Node == "" {
		return false
	}
	now, err := c.VMs().Get(ctx, v.selector)
	return err == nil && now.Node != "" && now.Node != v.export.Node
}

// touch asks for an empty list of extents.
func (v *servedVM) touch(ctx context.Context) error {
	d := v.export.Disks[0]
	_, err := v.control.Exports().Extents(ctx, v.selector, v.export.ID, d.Number, v1.ExtentsAllocated, d.Size)
	return err
}

func (v *servedVM) describe(socket string) *VMDescription {
	x := &v.export
	description := &VMDescription{
		VM: x.Definition.Name, Made: x.Made, Omitted: x.Omitted, Definition: x.Definition,
		Restore: v1.RestoreVM{Name: x.Definition.Name, Text: x.Text, NVRAM: x.NVRAM, Identity: x.Identity},
	}
	checkpoint := Checkpoint{SnapshotRef: x.Snapshot}
	for _, d := range x.Disks {
		name := fmt.Sprint("disk", d.Number)
		disk := DiskDescription{Export: name, URI: uriOf(socket, name), Source: d.Source, Size: d.Size, Sector: d.Sector, Mode: Incremental}
		if disk.WhyFull = v.Since.whyFull(d); disk.WhyFull != "" {
			disk.Mode = Full
		}
		description.Disks = append(description.Disks, disk)
		checkpoint.Disks = append(checkpoint.Disks, d.Number)
	}
	if v.Export.Key != "" && x.Snapshot.Name != "" {
		description.Checkpoint = checkpoint.String()
		description.Expires = x.Made.Add(time.Duration(v.Export.Checkpoint.Keep) * time.Second)
	}
	if v.Since.Name != "" {
		description.Since = v.Since.String()
	}
	return description
}

func (v *servedVM) exportOf(d v1.ExportDisk, about DiskDescription) *nbd.Export {
	requests := v.data.Exports()
	runsOf := func(kind string) nbd.Runs {
		cache := &extentCache{size: d.Size, fetch: func(ctx context.Context, from uint64) (v1.Extents, error) {
			return requests.Extents(ctx, v.selector, v.export.ID, d.Number, kind, from)
		}}
		return cache.run
	}
	// All of a full disk is dirty. So a program that copies the dirty ranges gets a true copy, even if it ignores the mode.
	dirty := func(_ context.Context, at uint64) (bool, uint64, error) { return true, d.Size - at, nil }
	if about.Mode == Incremental {
		dirty = runsOf(v1.ExtentsChanged)
	}
	return &nbd.Export{
		Name:        about.Export,
		Description: fmt.Sprintf("%s of VM %s, %s", d.Source, v.export.Definition.Name, about.Mode),
		Size:        d.Size,
		Read: func(ctx context.Context, offset, length uint64) (io.ReadCloser, error) {
			return openYielding(func(offset, length uint64) (io.ReadCloser, error) {
				return requests.ReadRange(ctx, v.selector, v.export.ID, d.Number, offset, length)
			}, offset, length)
		},
		Contexts: []nbd.MetaContext{nbd.Allocation(runsOf(v1.ExtentsAllocated)), nbd.DirtyBitmap(bitmapName, dirty)},
	}
}

// dropCheckpoints deletes the key's checkpoints that are older than this run's if the run has succeeded, and else its own.
// Newer ones stay, since another run with the key may have begun. c follows the VM to its present node.
func (v *servedVM) dropCheckpoints(ctx context.Context, c *client.Client, succeeded bool) error {
	request := v1.ExportBases{Key: v.Export.Key}
	source, err := c.Exports().Bases(ctx, v.selector, request)
	own := slices.Index(source.Snapshots, v.export.Snapshot)
	if err != nil || own < 0 { // a migration may have dropped it
		return err
	}
	for i, s := range source.Snapshots {
		if succeeded && i >= own || !succeeded && i != own {
			request.Keep = append(request.Keep, s.Name)
		}
	}
	request.Prune = true
	_, err = c.Exports().Bases(ctx, v.selector, request)
	return err
}
