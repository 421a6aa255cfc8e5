package exports

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringo/api/bundle"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/member"
	"ringo/control/backup"
	"ringo/control/cluster/peers"
	"ringo/control/event"
	"ringo/control/fault"
	"ringo/control/task"
	"ringo/control/version"
	"ringo/control/vm/vms"
	"ringo/control/volume/access"
	"ringo/internal/locked"
	"ringo/internal/panics"
	"ringo/internal/vmid"
	"ringo/internal/wait"
	"ringo/memory/budget"
	"ringo/node"
	"ringo/node/network"
	"ringo/node/snapshot"
)

const (
	maxExports = 16
	// exportHeap is the host memory of an export and its download.
	exportHeap = 2 << 20
	// abortInterval is how often reads are aborted until a download has ended: the next may just be on its way.
	abortInterval = 100 * time.Millisecond
)

var errExportEnded = errcode.NotFound.New("there is no such export, or not any more", "begin another")

// Manager tracks the VMs that are open for a backup or an export.
type Manager struct {
	Node    *node.Node
	Cluster *peers.Cluster
	Locks   *version.Locks
	Events  *event.Feed
	Tasks   *task.Manager
	Heap    *budget.Account
	VMs     *vms.Manager

	mu      sync.Mutex // guards the fields below
	all     []*export
	opening int // how many wait for their snapshots
}

type export struct {
	*snapshot.Export
	snapshot string // as its user has named it; "" for the VM as it is
	owner    string
	keyed    bool // it is a standby's, or another backup program's
	gate     *access.Gate
	turn     chan struct{} // holds a token during a download, since exportHeap covers only one

	imageSizes atomic.Pointer[[]int64] // of the disks in its OVA; nil until they are measured
}

// Open takes a snapshot of a VM, or finds an earlier one, and opens the disks.
func (s *Manager) Open(ctx context.Context, vmName string, n v1.NewExport) (v1.Export, error) {
	vm, err := s.VMs.Resolve(vmName)
	if err != nil {
		return v1.Export{}, err
	}
	vmName = vm.Name
	shown := n.Snapshot
	if n.Snapshot, err = s.VMs.Snapshots.Stored(vmName, n.Snapshot); err != nil {
		return v1.Export{}, err
	}
	defer s.Locks.Lock("export " + vm.Key())()
	n.Owner = ownerOf(n)
	if old := s.find(func(e *export) bool { return n.Owner != "" && e.owner == n.Owner && e.isOf(vm) }); old != nil {
		_ = s.end(old) // its client has given it up
	}
	if n.Key != "" {
		if err := s.makeRoom(vmName, n); err != nil {
			return v1.Export{}, err
		}
	}
	if !s.reserve() {
		return v1.Export{}, errcode.TooMany.New(fmt.Sprintf("%d exports are open already", maxExports), "wait for the end of one")
	}
	defer locked.Do(&s.mu, func() { s.opening-- })
	if err := fault.Reserve(s.Heap, exportHeap, "an export"); err != nil {
		return v1.Export{}, err
	}
	defer s.Events.Changed("volumes")
	x, err := s.Node.Exports.Export(ctx, vmName, n)
	if err == nil {
		if err = s.identify(x, vm); err != nil {
			err = errors.Join(err, x.Close())
		}
	}
	if err != nil {
		s.Heap.Give(exportHeap)
		return v1.Export{}, err
	}
	s.describe(x)
	e := &export{Export: x, snapshot: shown, owner: n.Owner, keyed: n.Key != "", turn: make(chan struct{}, 1)}
	s.mu.Lock()
	defer s.mu.Unlock()
	e.gate = access.NewGate(func() { _ = s.end(e) })
	s.all = append(s.all, e)
	return x.Export, nil
}

// reserve counts an export that is being opened, unless there are too many.
func (s *Manager) reserve() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.all)+s.opening >= maxExports {
		return false
	}
	s.opening++
	return true
}

// identify adds the VM's identity to an export. It fails if the name has passed to another VM meanwhile.
func (s *Manager) identify(x *snapshot.Export, vm vmid.Ref) error {
	identity, err := s.Node.VMs.Identity(x.VM.Name)
	if err != nil {
		return err
	}
	if !vm.Is(vmid.Ref{ID: identity.ID(), Name: x.VM.Name}) {
		return errcode.Conflict.New("this node has another VM of the name "+vm.Name, "rename one of the two")
	}
	x.Identity = backup.IdentityOf(identity)
	return nil
}

// isOf reports whether an export is of a VM, which may have been renamed since the export began.
func (e *export) isOf(vm vmid.Ref) bool {
	return vm.Is(vmid.Ref{ID: vmid.ID(e.Identity.ID), Name: e.VM.Name})
}

// resolve looks a name or a selector up. An export can still be read and closed after its VM has gone.
func (s *Manager) resolve(name string) vmid.Ref {
	if vm, err := s.VMs.Resolve(name); err == nil {
		return vm
	}
	id, _ := vmid.Selected(name)
	return vmid.Ref{ID: id, Name: name}
}

// describe adds what the node's snapshots do not know.
func (s *Manager) describe(x *snapshot.Export) {
	x.ID, x.Definition = version.NewID(), vms.Definition(x.VM)
	if x.Disks == nil {
		x.Disks = []v1.ExportDisk{}
	}
	x.Definition.UUID = vms.UUIDOf(&x.Definition)
	for i := range x.Definition.NICs {
		mac, _ := network.MACOf(x.VM, i) // the definition was checked
		x.Definition.NICs[i].MAC = mac.String()
	}
	for _, n := range s.Node.Config.Bundle().Networks {
		if len(n.FormerNames) > 0 && slices.ContainsFunc(x.VM.NICs, func(nic bundle.NIC) bool { return n.IsCalled(nic.Network) }) {
			x.NetworkNames = append(x.NetworkNames, append([]string{n.Name}, n.FormerNames...))
		}
	}
	x.Firewall = s.Node.Config.Bundle().TagGroupsOf(x.VM)
	own, err := s.Node.VMs.Find(x.VM.Name)
	isHA := err != nil || own.IsHA()
	x.Origin = s.Cluster.Origin()
	if s.Cluster.Joined() {
		x.Node = s.Cluster.Self
	}
	if isHA {
		x.Protection, _ = member.Read(s.Cluster.Member, func(v agent.View) *v1.Protect {
			if ha := v.Named(x.VM.Name); ha != nil {
				return new(vms.Protection(ha))
			}
			return nil
		})
	}
}

func (s *Manager) find(is func(*export) bool) *export {
	s.mu.Lock()
	defer s.mu.Unlock()
	if i := slices.IndexFunc(s.all, is); i >= 0 {
		return s.all[i]
	}
	return nil
}

func (s *Manager) byID(vmName, id string) *export {
	vm := s.resolve(vmName)
	return s.find(func(e *export) bool { return e.ID == id && e.isOf(vm) })
}

// Download writes a disk as a delta stream from an offset on: all of it, or its changes since the base.
// It waits for the end of an earlier download of the export.
func (s *Manager) Download(ctx context.Context, vmName, id string, disk int, from uint64, changes bool, to io.Writer) error {
	e := s.byID(vmName, id)
	if e == nil {
		return errExportEnded
	}
	return e.use(ctx, func() error {
		write, err := e.Disk(disk, from, changes)
		if err != nil {
			return err
		}
		defer e.abortAfter(ctx)()
		return write(untilEnded{to, e.gate.Ended()})
	})
}

// abortAfter fails the reads of a download once its client has left or the export has ended, until stop is
// called. They may wait for storage that never answers.
func (e *export) abortAfter(ctx context.Context) (stop func()) {
	running, cancel := context.WithCancel(context.Background())
	var aborting panics.Group
	aborting.Go(func() {
		select {
		case <-ctx.Done():
		case <-e.gate.Ended():
		case <-running.Done():
			return
		}
		for e.AbortReads(); wait.Sleep(running, abortInterval); {
			e.AbortReads()
		}
	})
	return func() {
		cancel()
		aborting.Wait()
	}
}

// use calls read when no other download reads the disks.
func (e *export) use(ctx context.Context, read func() error) error {
	if !e.gate.Enter() {
		return errExportEnded
	}
	defer e.gate.Leave()
	select {
	case e.turn <- struct{}{}:
	case <-e.gate.Ended():
		return errExportEnded
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-e.turn }()
	return read()
}

// untilEnded is a writer that fails once its export has ended.
type untilEnded struct {
	io.Writer
	ended <-chan struct{}
}

func (w untilEnded) Write(p []byte) (int, error) {
	select {
	case <-w.ended:
		return 0, errExportEnded
	default:
		return w.Writer.Write(p)
	}
}

// Close ends an export. After an error, what was downloaded may not be of one instant.
func (s *Manager) Close(vmName, id string) error {
	if e := s.byID(vmName, id); e != nil {
		return s.end(e)
	}
	return errExportEnded
}

func (s *Manager) end(e *export) error {
	open := false
	locked.Do(&s.mu, func() {
		open = slices.Contains(s.all, e)
		s.all = slices.DeleteFunc(s.all, func(other *export) bool { return other == e })
	})
	if !open {
		return errExportEnded
	}
	e.gate.Shut()
	defer s.Events.Changed("volumes")
	defer s.Heap.Give(exportHeap)
	return e.Close()
}

// CloseAll ends all exports.
func (s *Manager) CloseAll() {
	for {
		e := s.find(func(*export) bool { return true })
		if e == nil {
			return
		}
		if err := s.end(e); err != nil && !errors.Is(err, errExportEnded) {
			s.Node.Log.Warnf("export of VM %s: %v", e.VM.Name, err)
		}
	}
}
