package snapshot

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/internal/limits"
	"ringo/machine/nvram"
	"ringo/node/errdefs"
	"ringo/node/vm"
	"ringo/storage/block"
	"ringo/storage/checkpoint"
	"ringo/storage/pool"
	"ringo/storage/sparse"
)

// temporary is the owner of snapshots that end with their export. No client can name it.
const temporary = "tmp."

// The values of v1.ExportDisk.NoChanges for disks whose changes are never known. Standbys compare them, so they stay.
const (
	NoSnapshots = "it has no snapshots"
	IsQcow2     = "it is a qcow2 image"
)

// Exports opens VMs for backups and replicas, and keeps the bases of their next exports. Any goroutine may use it.
type Exports struct {
	env       *Env
	snapshots *Manager
}

// NewExports returns the Exports that keeps its instants among the snapshots of m.
func NewExports(m *Manager) *Exports { return &Exports{env: &m.env, snapshots: m} }

// Export is a VM at one instant, open for reading: a snapshot of its volumes, and its other disks,
// which nobody writes meanwhile.
type Export struct {
	v1.Export // without ID, Origin, Definition and Protection
	VM        *bundle.VM
	// Holds says that the VM is off, and cannot be started on this node before Close.
	Holds bool

	disks   map[int]exportDisk
	closers []func() error
	reads   sync.Map // the requests in flight
}

type exportDisk struct {
	block.Disk
	changes sparse.Ranges // nil if they are not known
	reads   *sync.Map
}

// ReadAt reads whole sectors straight into p.
func (d exportDisk) ReadAt(p []byte, at int64) (int, error) {
	r := &block.Request{Op: block.Read, Offset: uint64(at), Length: uint64(len(p)), Pieces: [][]byte{p}}
	d.reads.Store(r, nil)
	defer d.reads.Delete(r)
	if err := block.Do(d.Disk, r); err != nil {
		return 0, err
	}
	return len(p), nil
}

// isBackup reports whether an export has taken a snapshot. The node deletes such a snapshot when it is
// of no more use, so it keeps nothing from moving.
func isBackup(name string) bool { return strings.HasPrefix(name, v1.BackupSnapshot) }

// Export opens a VM for a backup. The caller closes the result.
func (ex *Exports) Export(ctx context.Context, vmName string, o v1.NewExport) (*Export, error) {
	return ex.export(ctx, vmName, o, vm.Exporting)
}

func (ex *Exports) export(ctx context.Context, vmName string, o v1.NewExport, by vm.Holder) (_ *Export, err error) {
	if o.Snapshot != "" && o.Owner+o.Resume.Name+o.Base.Name != "" {
		return nil, errcode.Invalid.Errorf("snapshot: it does not go with owner, key, resume or base")
	}
	v, end, err := ex.env.VMs.Visit(vmName)
	if err != nil {
		return nil, err
	}
	e := &Export{disks: map[int]exportDisk{}}
	defer func() {
		if err != nil {
			err = errors.Join(err, e.Close())
		}
	}()
	v.ApplyPending()
	held, err := ex.hold(e, v, o, by)
	e.Holds = held
	if held {
		e.closers = append(e.closers, end)
	} else {
		defer end() // a snapshot stays whole if the VM is started
	}
	if err != nil {
		return nil, err
	}
	about, err := ex.instant(ctx, e, v, o)
	if err != nil {
		return nil, err
	}
	if e.VM, err = ex.snapshots.definitionIn(about, v); err != nil {
		return nil, err
	}
	e.Made = about.Made
	e.Text = about.Definition
	e.NVRAM = about.NVRAM
	e.Resumable = e.Snapshot.Name != ""
	for i := range e.VM.Disks {
		switch d := &e.VM.Disks[i]; {
		case skips(o, i, d):
			e.omit("disk %d, %s: it was skipped", i, d.Source())
		case d.Image != "" || d.RAM != 0:
			e.omit("disk %d, %s: it lies in the node's memory", i, d.Source())
		case d.Backup != "":
			e.omit("disk %d, %s: it is a backup itself", i, d.Source())
		case o.Snapshot != "" && d.NoSnapshot && !d.ReadOnly:
			e.omit("disk %d, %s: the snapshot leaves it out", i, d.Source())
		case d.NeedsPowerOff() && !held:
			return nil, errNeedsPowerOff(e.VM, i)
		default:
			if err := ex.openDisk(e, v, about, i, o.Base); err != nil {
				return nil, fmt.Errorf("VM %s: disk %d, %s: %w", vmName, i, d.Source(), err)
			}
		}
	}
	e.noteOmitted(v)
	return e, nil
}

func errNeedsPowerOff(d *bundle.VM, i int) error {
	return errUnexportable(d, i, "has no snapshots and is %w; shut the VM down, or exclude the disk")
}

// errUnexportable refuses an export because of one disk. why is a format with a %w for errdefs.ErrInUse.
func errUnexportable(d *bundle.VM, i int, why string) error {
	err := fmt.Errorf("VM %s: disk %d, %s, "+why+" %[1]s:%[2]d", d.Name, i, d.Disks[i].Source(), errdefs.ErrInUse)
	return errcode.InUse.WrapSuggest(err, remedy.SkipDisk.ForItem(d.Name, strconv.Itoa(i)))
}

// skips reports whether an export leaves out the disk with a number.
func skips(o v1.NewExport, i int, d *bundle.Disk) bool {
	return slices.Contains(o.Skip, i) || d.Name() != "" && slices.Contains(o.SkipNamed, d.Name())
}

// hold keeps a stopped VM off if it has disks that are read without a snapshot.
func (ex *Exports) hold(e *Export, v *vm.VM, o v1.NewExport, by vm.Holder) (held bool, err error) {
	d, direct := v.Definition(), false
	if o.Snapshot != "" {
		end := ex.snapshots.jobs.begin(d.Name) // it does not expire meanwhile
		e.closers = append(e.closers, func() error {
			end()
			return nil
		})
		if d, _, err = ex.snapshots.definitionOf(v, o.Snapshot); err != nil {
			return false, err
		}
	}
	for _, i := range o.Skip {
		if i < 0 || i >= len(d.Disks) {
			return false, fmt.Errorf("skip disk %d of VM %s: %w: it has %d, counted from 0", i, d.Name, vm.ErrNoDisk, len(d.Disks))
		}
	}
	for _, name := range o.SkipNamed {
		if !slices.ContainsFunc(d.Disks, func(k bundle.Disk) bool { return k.Name() == name }) {
			return false, fmt.Errorf("skip disk %s of VM %s: %w", limits.Quote(name), d.Name, vm.ErrNoDisk)
		}
	}
	on := vm.IsOn(v.Machine().State())
	for i := range d.Disks {
		switch x := &d.Disks[i]; {
		case skips(o, i, x) || x.Image != "" || x.RAM != 0 || x.Backup != "" || o.Snapshot != "" && x.NoSnapshot && !x.ReadOnly:
		case x.MultiWriter:
			return false, errUnexportable(d, i, "is multi-writer and may be %w elsewhere; back it up on its array, and exclude the disk")
		case x.NeedsPowerOff() && on:
			return false, errNeedsPowerOff(d, i)
		case x.NeedsPowerOff() || x.ReadOnly || ex.env.Pools.IsSealed(x.Volume):
			direct = true
		}
	}
	if on || !direct {
		return false, nil
	}
	release, err := v.Hold(by)
	if err != nil {
		return false, err
	}
	e.closers = append(e.closers, func() error {
		release()
		return nil
	})
	return true, nil
}

// instant takes the snapshot of an export, or finds it. A VM that writes to no volume needs none.
func (ex *Exports) instant(ctx context.Context, e *Export, v *vm.VM, o v1.NewExport) (*checkpoint.About, error) {
	vmName := v.Name()
	if o.Resume.Name != "" {
		e.Snapshot = o.Resume
		return ex.referred(vmName, o.Resume)
	}
	if o.Snapshot != "" {
		return ex.snapshots.usable(vmName, o.Snapshot)
	}
	if !slices.ContainsFunc(v.Definition().Disks, func(d bundle.Disk) bool { return d.Volume != "" && !d.ReadOnly && !ex.env.Pools.IsSealed(d.Volume) }) {
		text, err := ex.env.VMs.TextInEffect(v)
		if err != nil {
			return nil, err
		}
		nvram, err := v.NVRAM().Get()
		return &checkpoint.About{Made: time.Now(), Definition: string(text), NVRAM: nvram}, err
	}
	name := v1.BackupSnapshot + o.Owner
	if o.Owner == "" {
		name += temporary
	}
	name += strings.ToLower(rand.Text()[:min(max(maxNameOf(v.Definition())-len(name), 4), 6)]) // shorter beside long names
	if o.Owner == "" || IsCheckpoint(name) {                                                   // so that it is not tidied up, and does not expire, while it is read
		ex.snapshots.exporting.Store(name, nil)
		e.closers = append(e.closers, func() error {
			ex.snapshots.exporting.Delete(name)
			if o.Owner == "" {
				_ = ex.snapshots.Delete(v.Name(), name) // else Tidy does
			}
			return nil
		})
	}
	options := Options{DisksOnly: true, Notes: o.Checkpoint.Notes, Keep: time.Duration(o.Checkpoint.Keep) * time.Second, own: true}
	if err := ex.snapshots.Take(ctx, vmName, name, options); err != nil {
		return nil, err
	}
	about, err := ex.snapshots.about(vmName, name)
	if err == nil {
		e.Snapshot = v1.SnapshotRef{Name: name, ID: idOf(about)}
	}
	return about, err
}

// idOf identifies a snapshot together with its random name, which users cannot give to another one.
func idOf(a *checkpoint.About) string { return a.Made.UTC().Format(time.RFC3339Nano) }

// referred is about for the snapshot of an earlier export.
func (ex *Exports) referred(vmName string, r v1.SnapshotRef) (*checkpoint.About, error) {
	a, err := ex.snapshots.about(vmName, r.Name)
	if errors.Is(err, ErrNotFound) || err == nil && (!isBackup(r.Name) || idOf(a) != r.ID) {
		return nil, fmt.Errorf("%w: %s", ErrNotFound, r.Name)
	}
	return a, err
}

// openDisk adds a disk to an export, with its changes since a base if they can be found.
func (ex *Exports) openDisk(e *Export, v *vm.VM, about *checkpoint.About, i int, base v1.SnapshotRef) (err error) {
	d, disk := e.VM.Disks[i], exportDisk{reads: &e.reads}
	snapshot, snapshotted := about.Volumes[d.Volume]
	if snapshotted {
		disk.Disk, err = ex.openSnapshot(snapshot, d, v)
	} else {
		disk.Disk, err = v.Backends().OpenReadOnly(e.VM, i)
		e.Resumable = false
	}
	if err != nil {
		return err
	}
	e.closers = append(e.closers, disk.Close)
	x := v1.ExportDisk{Number: i, Source: d.Source(), Size: disk.Info().Size, Sector: disk.Info().Sector}
	if d.Format == bundle.FormatQcow2 { // so that it is no base for the raw bytes of its volume
		x.Source += " as qcow2"
	}
	switch {
	case base.Name == "":
	case !snapshotted:
		x.NoChanges = NoSnapshots
	case d.Format == bundle.FormatQcow2:
		x.NoChanges = IsQcow2
	default:
		if c, was, err := ex.changes(e.VM.Name, base, d.Volume, snapshot); err != nil {
			x.NoChanges = err.Error()
		} else {
			disk.changes = c.Next
			x.Extent = c.Granule()
			x.Was = was
			e.closers = append(e.closers, c.Close)
		}
	}
	e.disks[i], e.Disks = disk, append(e.Disks, x)
	return nil
}

func (ex *Exports) openSnapshot(full string, d bundle.Disk, v *vm.VM) (block.Disk, error) {
	p, name, err := ex.env.Pools.Volume(full)
	if err != nil {
		return nil, err
	}
	disk, err := p.Volume(name)
	if err != nil || d.Format != bundle.FormatQcow2 {
		return disk, err
	}
	return v.Backends().OpenImage(d, disk)
}

// changes compares a snapshot of a volume with the one in a base, and finds its disk's number there.
func (ex *Exports) changes(vmName string, base v1.SnapshotRef, volume, snapshot string) (c *pool.Changes, was *int, err error) {
	about, err := ex.referred(vmName, base)
	if err != nil {
		return nil, nil, err
	}
	_, from, ok := strings.Cut(about.Volumes[volume], "/")
	if !ok {
		return nil, nil, errcode.NotFound.Errorf("the snapshot %s does not have it", base.Name)
	}
	p, to, err := ex.env.Pools.Volume(snapshot)
	if err != nil {
		return nil, nil, err
	}
	if i := slices.Index(DiskVolumes(about), volume); i >= 0 {
		was = &i
	}
	c, err = p.Compare(from, to)
	return c, was, err
}

func (e *Export) omit(format string, args ...any) {
	e.Omitted = append(e.Omitted, fmt.Sprintf(format, args...))
}

// noteOmitted lists what a VM uses besides its disks.
func (e *Export) noteOmitted(v *vm.VM) {
	for _, volume := range e.VM.BootVolumes() {
		e.omit("the boot file in volume %s", volume)
	}
	if files := e.VM.Files(); len(files) > 0 {
		e.omit("files of the node's bundle: %s", strings.Join(files, ", "))
	}
	for i, c := range e.VM.CDROMs {
		if medium := c.Volume + c.SAN + c.Device + c.Share; medium != "" {
			e.omit("the medium %s of CD drive %d", medium, i)
		}
	}
	for _, a := range e.VM.USB {
		e.omit("whatever the USB device %v stores", a)
	}
	for _, a := range e.VM.PCI {
		e.omit("whatever the PCI device %s stores", a.Device)
	}
	if nvram.Size(e.NVRAM) > nvram.MaxStored {
		e.omit("the UEFI variables: a restore leaves them out, since they take more than %d KiB", nvram.MaxStored>>10)
	}
	if v.Next() != nil {
		e.omit("changes of the definition that wait for the next start")
	}
}

// Disk returns a function that writes a disk as a delta stream from an offset on: all of it, or only its
// changes. It is not used after Close.
func (e *Export) Disk(i int, from uint64, changes bool) (func(io.Writer) error, error) {
	d, ok := e.disks[i]
	if !ok || changes && d.changes == nil {
		return nil, fmt.Errorf("disk %d: %w in this export, or its changes are not known", i, vm.ErrNoDisk)
	}
	size := d.Info().Size
	if sector := uint64(d.Info().Sector); from > size || from%sector != 0 {
		return nil, fmt.Errorf("offset %d of a disk of %d bytes in sectors of %d: %w", from, size, sector, block.ErrRange)
	}
	ranges := sparse.All(size)
	if changes {
		ranges = d.changes
	}
	return func(w io.Writer) error { return sparse.WriteDelta(w, d, from, size, ranges) }, nil
}

// OpenDisk returns a disk for reads at any offset, and its changes since the base, which are nil if they are not known.
// Several goroutines may use both, but not after Close.
func (e *Export) OpenDisk(i int) (block.Disk, sparse.Ranges, error) {
	d, ok := e.disks[i]
	if !ok {
		return nil, nil, fmt.Errorf("disk %d: %w in this export", i, vm.ErrNoDisk)
	}
	return d.Disk, d.changes, nil
}

// AbortReads fails the export's reads that wait for their disks. The reads of a guest that uses the same disk go on.
func (e *Export) AbortReads() {
	for _, d := range e.disks {
		d.Disk.Abort(func(r *block.Request) bool {
			_, own := e.reads.Load(r)
			return own
		})
	}
}

// Close ends the export. After an error, what was read may not be of one instant.
func (e *Export) Close() (err error) {
	for _, f := range slices.Backward(e.closers) {
		err = errors.Join(err, f())
	}
	e.closers = nil
	return err
}
