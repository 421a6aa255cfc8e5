package vspheretest

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/stretchr/testify/require"
	"github.com/vmware/govmomi/simulator"
	"github.com/vmware/govmomi/vim25/types"

	"ringo/storage/diskimage/imagetest"
)

// Locks says which extents of a running VM the host refuses to serve.
type Locks int

// Real hosts differ in which files they lock.
const (
	LockNewest Locks = iota
	LockDeltas
	LockAll
)

// Options configure a Live VM.
type Options struct {
	Delta      string // imagetest.VMFSSparse or SESparse
	Locks      Locks
	Tracking   bool   // changed-block tracking is on
	ExportHost string // the host in an export's URLs; "" means *
}

// Live is a running VM whose disks gain a delta with each snapshot, and lose it when the snapshot is removed.
type Live struct {
	Options
	VM     *simulator.VirtualMachine
	server *Server

	mu        sync.Mutex
	disks     []*liveDisk
	snapshots []types.ManagedObjectReference // snapshot i has frozen layer i
	cid       uint32
}

type liveDisk struct {
	device  *types.VirtualDisk
	backing types.VirtualDiskFlatVer2BackingInfo // of the base
	layers  []layer
}

type layer struct {
	number int // in the file's name; 0 for the base
	cid    uint32
	writes []imagetest.Write
}

// Live turns a VM into a running one, with one disk for each content. A server can have only one such VM.
func (v *Server) Live(name string, o Options, contents ...[]byte) *Live {
	l := &Live{Options: o, VM: v.VM(name, contents[0]), server: v}
	for i, content := range contents {
		d := DeviceOf[*types.VirtualDisk](l.VM)
		if i > 0 {
			d = v.AddDisk(l.VM, int32(i), content)
		}
		l.disks = append(l.disks, &liveDisk{d, *BackingOf(d), []layer{{writes: []imagetest.Write{{Data: content}}}}})
	}
	l.VM.Runtime.PowerState, l.VM.Guest.ToolsRunningStatus = types.VirtualMachinePowerStatePoweredOn, "guestToolsRunning"
	l.rebuild()
	v.mu.Lock()
	defer v.mu.Unlock()
	v.live = l
	return l
}

// Write simulates the guest writing to one of its disks.
func (l *Live) Write(disk int, writes ...imagetest.Write) {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := l.disks[disk]
	top := &d.layers[len(d.layers)-1]
	l.cid++
	top.writes, top.cid = append(top.writes, writes...), l.cid
	l.writeFiles(d, len(d.layers)-1)
}

// Content returns what the guest sees on a disk.
func (l *Live) Content(disk int) []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.disks[disk].content(len(l.disks[disk].layers))
}

// content returns the disk's content with only its first n layers applied.
func (d *liveDisk) content(n int) []byte {
	content := make([]byte, d.device.CapacityInBytes)
	for _, x := range d.layers[:n] {
		for _, w := range x.writes {
			copy(content[w.At:], w.Data)
		}
	}
	return content
}

// Snapshots returns the names of the VM's snapshots, the oldest first.
func (l *Live) Snapshots() (names []string) {
	l.Change(func() {
		if l.VM.Snapshot == nil {
			return
		}
		for level := l.VM.Snapshot.RootSnapshotList; len(level) > 0; level = level[0].ChildSnapshotList {
			names = append(names, level[0].Name)
		}
	})
	return names
}

// Change calls f with the simulator's lock on the VM held.
func (l *Live) Change(f func()) { l.server.Registry.WithLock(l.server.context(), l.VM, f) }

// PowerOff simulates a shutdown from within the guest.
func (l *Live) PowerOff() {
	l.Change(func() { l.VM.Runtime.PowerState = types.VirtualMachinePowerStatePoweredOff })
}

// Runs reports whether the VM is on.
func (l *Live) Runs() (on bool) {
	l.Change(func() { on = l.VM.Runtime.PowerState == types.VirtualMachinePowerStatePoweredOn })
	return on
}

// names returns the descriptor of a layer with its datastore, and the name of its extent.
func (l *Live) names(d *liveDisk, i int) (descriptor, extent string) {
	stem, suffix := strings.TrimSuffix(d.backing.FileName, ".vmdk"), "-flat"
	if i > 0 {
		stem, suffix = fmt.Sprintf("%s-%06d", stem, d.layers[i].number), map[string]string{imagetest.VMFSSparse: "-delta", imagetest.SESparse: "-sesparse"}[l.Delta]
	}
	return stem + ".vmdk", path.Base(stem) + suffix + ".vmdk"
}

func (l *Live) writeFiles(d *liveDisk, i int) {
	name, extent := l.names(d, i)
	x, size := d.layers[i], int(d.device.CapacityInBytes)
	descriptor, data := imagetest.Descriptor(imagetest.Flat, extent, size, x.cid, "", 0), d.content(1)
	if i > 0 {
		parent, _ := l.names(d, i-1)
		descriptor, data = imagetest.Descriptor(l.Delta, extent, size, x.cid, path.Base(parent), d.layers[i-1].cid), imagetest.Delta(l.Delta, d.content(i), x.writes...)
	}
	file := l.server.fileOf(&d.backing, name)
	require.NoError(l.server.t, os.WriteFile(file, descriptor, 0o600))
	require.NoError(l.server.t, os.WriteFile(filepath.Join(filepath.Dir(file), extent), data, 0o600))
}

// backingOf describes a layer with its parents.
func (l *Live) backingOf(d *liveDisk, i int) *types.VirtualDiskFlatVer2BackingInfo {
	b := d.backing
	b.FileName, _ = l.names(d, i)
	if i > 0 {
		b.Parent = l.backingOf(d, i-1)
	}
	if l.Tracking {
		b.ChangeId = fmt.Sprint("52 de c0 d9/", i)
	}
	return &b
}

// rebuild updates the datastore, the VM and its snapshots to match the current layers.
func (l *Live) rebuild() {
	for _, d := range l.disks {
		for i := range d.layers {
			l.writeFiles(d, i)
		}
		l.Change(func() { d.device.Backing = l.backingOf(d, len(d.layers)-1) })
		for i, ref := range l.snapshots {
			devices := l.server.Registry.Get(ref).(*simulator.VirtualMachineSnapshot).Config.Hardware.Device
			frozen := *d.device
			frozen.Backing = l.backingOf(d, i)
			devices[slices.IndexFunc(devices, func(x types.BaseVirtualDevice) bool { return x.GetVirtualDevice().Key == frozen.Key })] = &frozen
		}
	}
}

// taken adds a delta to each disk after a snapshot. The delta gets the lowest free number.
func (l *Live) taken(snapshot types.ManagedObjectReference) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, d := range l.disks {
		next := layer{number: 1, cid: d.layers[len(d.layers)-1].cid}
		for slices.ContainsFunc(d.layers, func(x layer) bool { return x.number == next.number }) {
			next.number++
		}
		d.layers = append(d.layers, next)
	}
	l.snapshots = append(l.snapshots, snapshot)
	l.rebuild()
}

// removed merges the delta above a removed snapshot into the snapshot's own file.
func (l *Live) removed(id string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	i := l.indexOf(id)
	for _, d := range l.disks {
		name, extent := l.names(d, i+1)
		file := l.server.fileOf(&d.backing, name)
		_, _ = os.Remove(file), os.Remove(filepath.Join(filepath.Dir(file), extent)) // the simulator removes some files itself
		d.layers[i].writes, d.layers[i].cid = append(d.layers[i].writes, d.layers[i+1].writes...), d.layers[i+1].cid
		d.layers = slices.Delete(d.layers, i+1, i+2)
	}
	l.snapshots = slices.Delete(l.snapshots, i, i+1)
	l.rebuild()
}

func (l *Live) indexOf(snapshot string) int {
	return slices.IndexFunc(l.snapshots, func(r types.ManagedObjectReference) bool { return r.Value == snapshot })
}

// isLocked reports whether the host refuses a file.
func (l *Live) isLocked(file string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, d := range l.disks {
		for i := range d.layers {
			if _, extent := l.names(d, i); extent == path.Base(file) {
				return l.Runs() && (i == len(d.layers)-1 || l.Locks == LockAll || l.Locks == LockDeltas && i > 0)
			}
		}
	}
	return false
}
