package server_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/node"
	"ringo/storage/block"
	"ringo/storage/faulty"
)

// TestIdleTimeOfAnUpload: it ends an upload that waits for its client, and none that is unpacked.
func TestIdleTimeOfAnUpload(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		disk := &faulty.Injector{}
		r := newRig(t, false, func(h *node.Host) { disk.Disk, h.Disks[0].Disk = h.Disks[0].Disk, disk })
		c, cluster := r.As("ann"), noise(t, 64<<10)
		file := deflated(t, cluster)
		send := func(u *v1.Upload, part []byte) {
			path := fmt.Sprintf("/v1/uploads/%s?offset=%d", u.ID, u.Received)
			require.NoError(t, c.Send(t.Context(), http.MethodPatch, path, bytes.NewReader(part), int64(len(part)), u))
		}
		var whole, half v1.Upload
		require.NoError(t, r.do(http.MethodPost, "/v1/uploads", v1.NewUpload{Volume: "main/whole", Size: uint64(len(file))}, &whole))
		require.NoError(t, r.do(http.MethodPost, "/v1/uploads", v1.NewUpload{Volume: "main/half", Size: uint64(len(file))}, &half))
		disk.Hold(faulty.Reads)
		send(&whole, file)
		send(&half, file[:len(file)/2])
		time.Sleep(time.Hour + time.Minute)
		disk.Release()
		require.NoError(t, c.Wait(t.Context(), whole.Task, nil))
		require.Error(t, c.Wait(t.Context(), half.Task, nil))
		require.Equal(t, cluster, content(t, c, "main/whole"))
	})
}

// TestUploadNeedsOnlyItsOwnName, although a qcow2 image is first stored in another volume.
func TestUploadNeedsOnlyItsOwnName(t *testing.T) {
	c, cluster := newSite(t).As("ann"), noise(t, 64<<10)
	file := deflated(t, cluster)
	for _, name := range []string{"main/x.upload", "main/x", "main/" + strings.Repeat("n", 63)} {
		require.NoError(t, c.Upload(t.Context(), name, bytes.NewReader(file), int64(len(file)), nil))
		require.Equal(t, cluster, content(t, c, name))
	}
	require.Len(t, fetch[[]v1.Volume](t, c, "/v1/volumes"), 3)
}

func TestUploadLargerThanAnyVolume(t *testing.T) {
	c := newSite(t).As("ann")
	for _, size := range []uint64{1 << 50, 1<<64 - 1} {
		var u v1.Upload
		require.NoError(t, c.Do(t.Context(), http.MethodPost, "/v1/uploads", "", v1.NewUpload{Volume: fmt.Sprint("main/x", size), Size: size, Format: v1.FormatRaw}, &u))
		require.ErrorContains(t, c.Wait(t.Context(), u.Task, nil), "at most")
	}
}

// losing is a connection that breaks in place of one answer, once lose is set.
type losing struct {
	net.Conn
	lose *atomic.Bool
}

func (l losing) Read(p []byte) (int, error) {
	n, err := l.Conn.Read(p)
	if l.lose.CompareAndSwap(true, false) {
		time.Sleep(time.Second)
		_ = l.Close()
		return 0, net.ErrClosed
	}
	return n, err
}

// noticed is a file that tells when it is read.
type noticed struct {
	io.ReaderAt
	read *atomic.Bool
}

func (n noticed) ReadAt(p []byte, at int64) (int, error) {
	n.read.Store(true)
	return n.ReaderAt.ReadAt(p, at)
}

// TestAnswerToTheLastPartIsLost: the upload is gone when the client asks, because it succeeded.
func TestAnswerToTheLastPartIsLost(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		r, data := newRig(t, false), noise(t, 512)
		var lose atomic.Bool
		c := r.As("ann", func(k *client.Config) {
			k.Dial = client.DialWith(func(context.Context, string, string) (net.Conn, error) { return losing{r.dial(), &lose}, nil })
		})
		require.NoError(t, c.Upload(t.Context(), "main/x", noticed{bytes.NewReader(data), &lose}, 512, nil))
		require.Equal(t, data, content(t, c, "main/x"))
	})
}

// TestCancelWhileDecompressing, after all of the file has arrived. No temporary volume stays, and
// the memory is given back.
func TestCancelWhileDecompressing(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		var written atomic.Uint64
		var release chan struct{}
		disk := &faulty.Injector{Before: func(r *block.Request) error {
			if r.Op == block.Write && bytes.HasSuffix(r.Pieces[0], bytes.Repeat([]byte{1}, 64)) {
				written.Add(r.Length)
				<-release
			}
			return nil
		}}
		r := newRig(t, false, func(h *node.Host) { disk.Disk, h.Disks[0].Disk = h.Disks[0].Disk, disk })
		c := r.As("ann")
		heap := func() uint64 {
			n, err := c.Node().Get(t.Context())
			require.NoError(t, err)
			return n.HostMemory.API
		}
		for _, start := range []string{"a raw disk", "vhdxfile"} {
			before := heap()
			file := gzipped(t, append([]byte(start), bytes.Repeat([]byte{1}, 4*mib)...))
			release = make(chan struct{})
			written.Store(0)
			var u v1.Upload
			require.NoError(t, r.do(http.MethodPost, "/v1/uploads", v1.NewUpload{Volume: "main/x", Size: uint64(len(file))}, &u))
			require.NoError(t, c.Send(t.Context(), http.MethodPatch, "/v1/uploads/"+u.ID+"?offset=0", bytes.NewReader(file), int64(len(file)), nil))
			synctest.Wait()
			require.Greater(t, heap(), before+8*mib)
			require.NoError(t, c.Tasks().Cancel(t.Context(), u.Task))
			close(release)
			require.Error(t, c.Wait(t.Context(), u.Task, nil))
			require.Less(t, written.Load(), uint64(3*mib))
			require.Less(t, heap(), before+mib)
			all, err := c.Volumes().List(t.Context())
			require.NoError(t, err)
			require.Empty(t, all)
		}
	})
}
