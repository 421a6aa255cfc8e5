package vmsource

import (
	"context"
	"fmt"
	"io"
	"path"
	"strings"
	"sync/atomic"
	"time"

	"ringo/api/errcode/remedy"
	"ringo/config/vmimport"
	"ringo/control/imports/vsphere"
	"ringo/storage/diskimage"
)

// Server is a source VM on a vSphere server. Its files are named DATASTORE/PATH.
type Server struct {
	Session *vsphere.Session
	Host    string
	Entry   vsphere.Entry
	// Shutdown allows the import to shut the guest down. Warm allows it to copy a running VM. If neither is set, a
	// running VM cannot be imported.
	Shutdown, Warm bool

	active atomic.Pointer[vsphere.File] // the only file that may have an open request
}

func (s *Server) String() string { return path.Base(s.Entry.Path) }

func (s *Server) read(l *loader) error {
	vm, err := s.Session.Read(l.ctx, s.Entry)
	if err != nil {
		return err
	}
	l.Running = vm.Running
	if vm.Running {
		s.judgeRunning(vm)
	}
	for _, x := range vm.Snapshots {
		if !IsOwnSnapshot(x.Name) {
			vm.Note("the snapshot %.80q is left out; the VM has its present state", x.Name)
		}
	}
	l.System = vm.Convert(l.open, l.skip)
	l.Findings = vm.Findings
	return nil
}

// SnapshotPrefix is the prefix of the names of the snapshots that imports take.
const SnapshotPrefix = "ringo-import-"

// IsOwnSnapshot reports whether a snapshot was taken by an import.
func IsOwnSnapshot(name string) bool { return strings.HasPrefix(name, SnapshotPrefix) }

func (s *Server) judgeRunning(vm *vsphere.VM) {
	switch {
	case vm.NoShutdown != "":
		vm.Refuse("the VM is running, and an import must not shut it down: %s", vm.NoShutdown)
	case !vm.HasTools && (s.Shutdown || !s.Warm):
		vm.Refuse("%s", vm.Advise("the VM is running, without the VMware Tools that a shutdown needs", remedy.ShutDownOrCopyWarm))
	case !s.Shutdown && !s.Warm:
		vm.Refuse("%s", vm.Advise("the VM is running", remedy.ShutDownSource))
	case !s.Warm:
		vm.Note("the VM is running, so its disks' files are checked only after the shutdown")
	default:
		vm.Note("the VM is running, so its disks' files are checked only after a snapshot")
	}
	for i, d := range vm.Drives {
		if s.Warm && d.Obstacle == "" && strings.HasPrefix(d.Mode, "independent") {
			vm.Drives[i].Obstacle = "it is independent of snapshots, so it cannot be copied while the VM runs"
		}
	}
}

// ShutDown asks the guest to shut down, and waits for that.
func (s *Server) ShutDown(ctx context.Context, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return s.Session.ShutDown(ctx, s.Entry)
}

// Tree returns the files of a drive.
func (s *Server) Tree(ctx context.Context, d vmimport.Drive) diskimage.Tree {
	return newOpenFiles(ctx, s).tree(d, io.Discard)
}

// Open implements Files.
func (s *Server) Open(ctx context.Context, name string) (diskimage.File, string, error) {
	datastore, name, _ := strings.Cut(name, "/")
	f, err := s.Session.Open(ctx, s.Entry, datastore, name)
	if err != nil {
		return diskimage.File{}, "", err
	}
	return diskimage.NewFile(serverFile{s, f}, uint64(f.Size)), fmt.Sprintln(s.Host, s.Entry.ID(), datastore, name, f.Size, f.Modified), nil
}

// CloseFiles implements Files.
func (s *Server) CloseFiles() { s.activate(nil) }

func (s *Server) activate(f *vsphere.File) {
	if last := s.active.Swap(f); last != nil && last != f {
		last.Close()
	}
}

type serverFile struct {
	server *Server
	file   *vsphere.File
}

func (f serverFile) ReadAt(p []byte, offset int64) (int, error) {
	f.server.activate(f.file)
	return f.file.ReadAt(p, offset)
}
