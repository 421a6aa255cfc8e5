package servertest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/control/backup/files"
	"ringo/frontend/server"
	"ringo/internal/fileproto"
	"ringo/internal/filetree"
	"ringo/internal/wait"
	"ringo/node/admission"
	"ringo/node/filevm"
	"ringo/storage/block"
)

// FileHelpers stands for the helper VMs that read files. Its "file system" is the path of a folder of this machine in a
// disk's first sector, and the real helper's server serves that folder. As Linux does, a helper takes time to boot, writes
// to its disks when it mounts them, and reads them again for each request.
type FileHelpers struct {
	// Boot and Stop are how long a helper takes for that. StopError is what its Close returns.
	Boot, Stop time.Duration
	StopError  error
	// Answer, if set, takes the place of the server.
	Answer func(conn io.ReadWriter)

	// Memory is what each helper reserves.
	Memory uint64
	memory *admission.Controller

	Started, Running atomic.Int32
	last             atomic.Pointer[fileHelper]
}

// Option has a node use the helpers.
func (h *FileHelpers) Option(c *server.Config) { c.FileHelpers, h.memory = h, c.Node.Memory }

// DiskWithFiles writes files into a new folder. It returns that, and the content of a disk that stands for it.
func DiskWithFiles(t testing.TB, contents map[string]string) (dir string, disk []byte) {
	dir = t.TempDir()
	for name, text := range contents {
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	disk = make([]byte, 1<<20)
	copy(disk, dir)
	return dir, disk
}

// Check implements files.Starter.
func (h *FileHelpers) Check() error { return nil }

// Start implements files.Starter.
func (h *FileHelpers) Start(disks []filevm.Disk) (files.Helper, error) {
	if err := h.memory.ReserveYielding(h.Memory, 0, nil); err != nil {
		return nil, err
	}
	v := &fileHelper{FileHelpers: h, node: h.memory, reserved: h.Memory, disks: disks, mounted: make(chan struct{})}
	v.life, v.end = context.WithCancelCause(context.Background())
	h.Started.Add(1)
	h.Running.Add(1)
	h.last.Store(v)
	v.running.Go(v.boot)
	return v, nil
}

// Crash stops the helper that was started last.
func (h *FileHelpers) Crash(why string) { h.last.Load().end(errors.New(why)) }

type fileHelper struct {
	*FileHelpers
	node     *admission.Controller
	reserved uint64
	disks    []filevm.Disk
	life     context.Context
	end      context.CancelCauseFunc
	running  sync.WaitGroup
	mounted  chan struct{}
	tree     *filetree.Tree
}

const sectorSize = 512

func (v *fileHelper) boot() {
	if !wait.Sleep(v.life, v.Boot) {
		return
	}
	var volumes []*filetree.Volume
	for _, d := range v.disks {
		volume := &filetree.Volume{Name: fmt.Sprint("disk", d.Number), Type: "ext4", Size: d.Info().Size}
		sector := make([]byte, sectorSize)
		err := errors.Join(block.ReadAt(d, sector, 0), block.WriteAt(d, bytes.Repeat([]byte{1}, sectorSize), sectorSize))
		if err == nil {
			volume.Dir = string(bytes.TrimRight(sector, "\x00"))
		} else {
			volume.Problem = "its beginning cannot be read"
		}
		volumes = append(volumes, volume)
	}
	v.tree = filetree.New(volumes)
	close(v.mounted)
}

func (v *fileHelper) Life() context.Context { return v.life }

func (v *fileHelper) Dial(ctx context.Context) (net.Conn, error) {
	select {
	case <-v.mounted:
	case <-v.life.Done():
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if v.life.Err() != nil {
		return nil, context.Cause(v.life)
	}
	host, guest := net.Pipe()
	stop := context.AfterFunc(v.life, func() { guest.Close() })
	go func() {
		defer stop()
		defer guest.Close()
		v.serve(guest)
	}()
	return host, nil
}

func (v *fileHelper) serve(conn net.Conn) {
	q, err := fileproto.ReadRequest(conn)
	if err != nil {
		return
	}
	if v.Answer != nil {
		v.Answer(conn)
		return
	}
	for _, d := range v.disks {
		if q.Path != "" && block.ReadAt(d, make([]byte, sectorSize), 0) != nil {
			_ = fileproto.WriteError(conn, &fileproto.Error{Text: q.Path + " cannot be read", IOError: true})
			return
		}
	}
	var request bytes.Buffer
	_ = fileproto.WriteRequest(&request, q)
	_ = v.tree.Serve(struct {
		io.Reader
		io.Writer
	}{&request, conn})
}

func (v *fileHelper) Close() error {
	v.end(net.ErrClosed)
	v.running.Wait()
	time.Sleep(v.Stop)
	if v.StopError == nil {
		v.Running.Add(-1)
		v.node.ReleaseYielding(v.reserved, 0, nil)
	}
	return v.StopError
}
