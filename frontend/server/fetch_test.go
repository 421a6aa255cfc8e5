package server_test

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"crypto/sha512"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/storage/block"
	"ringo/storage/qcow2"
	"ringo/storage/ram"
)

// mirror is a web server with one file.
type mirror struct {
	file     atomic.Pointer[[]byte]
	limit    atomic.Int64 // where it breaks off; 0: nowhere
	sent     atomic.Int64
	sizeless atomic.Bool
}

const mirrorURL = "http://mirror/file?token=hush"

func (s *site) addMirror(file []byte) *mirror {
	m := &mirror{}
	m.file.Store(&file)
	server := &http.Server{ErrorLog: log.New(io.Discard, "", 0), Handler: http.HandlerFunc(func(a http.ResponseWriter, q *http.Request) {
		a.Header().Set("Content-Type", "application/octet-stream")
		if m.sizeless.Load() {
			a.(http.Flusher).Flush()
			_, _ = a.Write(*m.file.Load())
			return
		}
		http.ServeContent(a, q, "", time.Unix(1e8, 0), io.NewSectionReader(m, 0, int64(len(*m.file.Load()))))
	})}
	l := s.Network.Listen("mirror:80")
	go func() { _ = server.Serve(l) }()
	s.t.Cleanup(func() { _ = server.Close() })
	return m
}

func (m *mirror) ReadAt(p []byte, at int64) (int, error) {
	if limit := m.limit.Load(); limit > 0 && at >= limit {
		return 0, io.ErrClosedPipe
	}
	n := copy(p, (*m.file.Load())[at:])
	m.sent.Add(int64(n))
	return n, nil
}

func (s *site) fetchVolume(q v1.Fetch) error {
	task, err := s.As("ann").Volumes().Fetch(s.t.Context(), q)
	if err != nil {
		return err
	}
	return s.As("ann").Wait(s.t.Context(), task.ID, nil)
}

func (s *site) requireVolume(full string, want []byte) {
	s.t.Helper()
	d, v, err := s.Control.Volumes.Open(full)
	require.NoError(s.t, err)
	defer d.Close()
	got := make([]byte, v.Size)
	require.NoError(s.t, block.ReadAt(d, got, 0))
	require.True(s.t, bytes.Equal(want, got), full)
}

// fetchedDisk returns a disk, and its files by format.
func fetchedDisk(t *testing.T) (disk []byte, files map[string][]byte) {
	disk = make([]byte, 3*mib/2)
	_, _ = rand.NewChaCha8([32]byte{1}).Read(disk)
	gzipped := func(data []byte) []byte {
		var out bytes.Buffer
		w, _ := gzip.NewWriterLevel(&out, gzip.BestSpeed)
		_, _ = w.Write(data)
		require.NoError(t, w.Close())
		return out.Bytes()
	}
	image := make([]byte, 2*mib)
	require.NoError(t, qcow2.Create(ram.NewBytes(image, false), qcow2.New{Size: uint64(len(disk))}))
	open, err := qcow2.Open(ram.NewBytes(image, false), qcow2.Options{})
	require.NoError(t, err)
	require.NoError(t, block.WriteAt(open, disk, 0))
	require.NoError(t, open.Close())
	return disk, map[string][]byte{"raw": disk, "gz": gzipped(disk), "qcow2": image, "qcow2.gz": gzipped(image)}
}

func TestFetch(t *testing.T) { onFakeClock(t, testFetch) }

func testFetch(t *testing.T) {
	s, nas := siteWithShare(t)
	disk, files := fetchedDisk(t)
	m := s.addMirror(nil)
	for format, file := range files {
		m.file.Store(&file)
		nas.Put(t, "vol/"+format, file)
		for i, url := range []string{mirrorURL, "share:nas/" + format} {
			q := v1.Fetch{Volume: "main/" + format, URL: url, Checksum: fmt.Sprintf("sha256:%x", sha256.Sum256(file[1:]))}
			require.ErrorContains(t, s.fetchVolume(q), "expected checksum", format)
			require.Empty(t, s.Control.Volumes.List())
			q.Checksum = []string{fmt.Sprintf("%X", sha256.Sum256(file)), fmt.Sprintf("sha512:%x", sha512.Sum512(file))}[i]
			require.NoError(t, s.fetchVolume(q), format)
			s.requireVolume(q.Volume, disk)
			refused(t, http.StatusConflict, s.fetchVolume(q))
			p, name, _ := s.Node.Pools.Volume(q.Volume)
			require.NoError(t, p.Delete(name))
		}
	}
	nas.Put(t, "vol/vm/a-flat.vmdk", disk)
	nas.Put(t, "vol/vm/a.vmdk", fmt.Appendf(nil, "# Disk DescriptorFile\nversion=1\nCID=fffffffe\nparentCID=ffffffff\ncreateType=\"vmfs\"\nRW %d VMFS \"a-flat.vmdk\"\n", len(disk)/512))
	require.NoError(t, s.fetchVolume(v1.Fetch{Volume: "main/vmdk", URL: "share:nas/vm/a.vmdk"}))
	s.requireVolume("main/vmdk", disk)

	for field, q := range map[string]v1.Fetch{
		"url": {URL: "ftp://ann:hush@mirror/"}, "checksum": {URL: mirrorURL, Checksum: "md5:00"}, "proxy": {URL: mirrorURL, Proxy: "mirror"}, "ca": {URL: mirrorURL, CA: "x"},
	} {
		q.Volume = "main/new"
		e := refused(t, http.StatusUnprocessableEntity, s.fetchVolume(q))
		require.Equal(t, field, (*e.Problems)[0].Field)
	}
	refused(t, http.StatusNotFound, s.fetchVolume(v1.Fetch{Volume: "main/new", URL: "share:nas/absent"}))
	_, err := s.As("oli").Volumes().Fetch(t.Context(), v1.Fetch{Volume: "main/new", URL: mirrorURL})
	refused(t, http.StatusForbidden, err)
	m.file.Store(new(make([]byte, 17*mib)))
	require.ErrorContains(t, s.fetchVolume(v1.Fetch{Volume: "main/new", URL: mirrorURL}), "the file has 17M")
	m.file.Store(new([]byte("<html>Log in</html>")))
	require.ErrorContains(t, s.fetchVolume(v1.Fetch{Volume: "main/new", URL: mirrorURL}), "an HTML page")
	require.NotContains(t, fmt.Sprint(fetch[any](t, s.As("ann"), "/v1/audit"), s.Control.Tasks.List()), "hush")
}

func TestFetchWithoutASize(t *testing.T) { onFakeClock(t, testFetchWithoutASize) }

func testFetchWithoutASize(t *testing.T) {
	s, _ := siteWithShare(t)
	disk, files := fetchedDisk(t)
	files["byte-for-byte"] = disk
	m := s.addMirror(nil)
	m.sizeless.Store(true)
	for name, file := range files {
		m.file.Store(&file)
		q := v1.Fetch{Volume: "main/" + name, URL: mirrorURL, Checksum: fmt.Sprintf("%x", sha256.Sum256(file[1:]))}
		if name == "byte-for-byte" {
			q.Format = v1.FormatRaw
		}
		require.ErrorContains(t, s.fetchVolume(q), "expected checksum", name)
		require.Empty(t, s.Control.Volumes.List())
		q.Checksum = fmt.Sprintf("SHA256 (%s) = %x", strings.Repeat("long name ", 10), sha256.Sum256(file))
		require.NoError(t, s.fetchVolume(q), name)
		s.requireVolume(q.Volume, disk)
		p, volume, _ := s.Node.Pools.Volume(q.Volume)
		require.NoError(t, p.Delete(volume))
	}
	m.file.Store(new(bytes.Repeat(disk, 12)))
	require.ErrorContains(t, s.fetchVolume(v1.Fetch{Volume: "main/large", URL: mirrorURL}), "space")
	require.Empty(t, s.Control.Volumes.List())
}

func TestFetchContinues(t *testing.T) { onFakeClock(t, testFetchContinues) }

func testFetchContinues(t *testing.T) {
	s, nas := siteWithShare(t)
	disk, files := fetchedDisk(t)
	file := files["qcow2.gz"]
	m := s.addMirror(file)
	q := v1.Fetch{Volume: "main/new", URL: mirrorURL, Checksum: fmt.Sprintf("%x", sha256.Sum256(file))}
	interrupt := func() {
		t.Helper()
		m.limit.Store(int64(len(file)) - 100_000)
		require.ErrorContains(t, s.fetchVolume(q), "the same request continues")
		m.limit.Store(0)
	}
	free := func() uint64 { return s.Control.Volumes.Pools()[0].Free }
	before := free()

	interrupt()
	require.Less(t, free(), before)
	time.Sleep(time.Hour + time.Minute)
	require.Equal(t, before, free(), "it has expired")

	interrupt()
	m.sent.Store(0)
	require.NoError(t, s.fetchVolume(q))
	require.LessOrEqual(t, m.sent.Load(), int64(100_000))
	s.requireVolume(q.Volume, disk)

	q.Volume = "main/other"
	interrupt()
	require.NoError(t, s.Control.Volumes.Create(q.Volume, mib, 0), "it takes the name")

	q.Volume = "main/third"
	interrupt()
	nas.Put(t, "vol/disk", disk)
	q = v1.Fetch{Volume: q.Volume, URL: "share:nas/disk"}
	require.NoError(t, s.fetchVolume(q), "another request begins anew")

	q.Volume, before = "main/canceled", free()
	nas.Hang()
	task, err := s.As("ann").Volumes().Fetch(t.Context(), q)
	require.NoError(t, err)
	time.Sleep(time.Second)
	refused(t, http.StatusConflict, s.fetchVolume(q))
	require.NoError(t, s.As("ann").Tasks().Cancel(t.Context(), task.ID))
	require.Error(t, s.As("ann").Wait(t.Context(), task.ID, nil))
	require.Equal(t, before, free())
	require.Zero(t, nas.Waiting.Load())
}

func TestNewVMFromAShare(t *testing.T) { onFakeClock(t, testNewVMFromAShare) }

func testNewVMFromAShare(t *testing.T) {
	s, nas := siteWithShare(t)
	disk, files := fetchedDisk(t)
	nas.Put(t, "vol/cloud.qcow2", files["qcow2"])
	create := func(n v1.Provision) error {
		n.Memory = 8 * mib
		task, err := s.As("ann").VMs().Provision(t.Context(), n)
		if err != nil {
			return err
		}
		return s.As("ann").Wait(t.Context(), task.ID, nil)
	}
	for field, n := range map[string]v1.Provision{"iso": {ISO: "share:nas/absent.iso"}, "image": {Image: "share:nas/absent.img"}, "": {Image: "share:nas/cloud.qcow2", ISO: "main/a"}} {
		n.Name = "wrong"
		require.Equal(t, field, (*refused(t, http.StatusUnprocessableEntity, create(n)).Problems)[0].Field)
	}
	n := v1.Provision{Name: "cloud", Image: "share:nas/cloud.qcow2", Disk: mib, User: "ann"}
	require.ErrorContains(t, create(n), "the image has")
	require.Empty(t, s.Control.Volumes.List())
	n.Disk, n.Memory = 2*mib, 8*mib
	plan, err := s.As("ann").VMs().CheckProvision(t.Context(), n)
	require.NoError(t, err)
	require.Empty(t, plan.Upload)
	require.NoError(t, create(n))
	s.requireVolume("main/cloud-disk0", append(disk, make([]byte, mib/2)...))
	require.Equal(t, "ann", s.FindVM("cloud").Latest().CloudInit.User)

	require.NoError(t, create(v1.Provision{Name: "desk", ISO: "share:" + sharedISO.Share, Disk: mib}))
	require.Equal(t, []v1.DefinedCDROM{sharedISO}, s.details("desk").Definition.CDROMs)
}

func TestOVAIsNoImageForANewVM(t *testing.T) { onFakeClock(t, testOVAIsNoImageForANewVM) }

func testOVAIsNoImageForANewVM(t *testing.T) {
	s, nas := siteWithShare(t)
	var ova bytes.Buffer
	archive := tar.NewWriter(&ova)
	require.NoError(t, archive.WriteHeader(&tar.Header{Name: "web.ovf", Format: tar.FormatUSTAR}))
	require.NoError(t, archive.Close())
	nas.Put(t, "vol/web.ova", ova.Bytes())

	task, err := s.As("ann").VMs().Provision(t.Context(), v1.Provision{Name: "appliance", Memory: 8 * mib, Image: "share:nas/web.ova"})
	require.NoError(t, err)
	err = s.As("ann").Wait(t.Context(), task.ID, nil)
	require.ErrorContains(t, err, "it is an OVA archive")
	require.ErrorContains(t, err, "ringoctl vm import FILE")
}
