package server_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/node"
	"ringo/storage/faulty"
)

// fillData makes the volume of the VM demo through a handle: 2 MiB of data, and a hole of 2 MiB.
func fillData(t *testing.T, c *client.Client) []byte {
	content := make([]byte, 4*mib)
	for i := range 2 * mib {
		content[i] = byte(1 + i%251)
	}
	require.NoError(t, c.Volumes().Create(t.Context(), "main/data", 4*mib))
	h, err := c.VolumeHandles().Open(t.Context(), "main/data", v1.NewVolumeHandle{Write: true})
	require.NoError(t, err)
	for at := uint64(0); at < 2*mib; at += v1.MaxVolumeWrite {
		require.NoError(t, c.VolumeHandles().Write(t.Context(), h.ID, at, content[at:][:v1.MaxVolumeWrite]))
	}
	require.NoError(t, c.VolumeHandles().Close(t.Context(), h.ID))
	return content
}

func TestRangesOfAnExport(t *testing.T) {
	bothWays(t, func(t *testing.T, r *rig) {
		c, conns := r.client()
		ctx, content := t.Context(), fillData(t, c)
		x, err := c.Exports().Open(ctx, "demo", v1.NewExport{})
		require.NoError(t, err)
		list, err := c.Exports().Extents(ctx, "demo", x.ID, 0, v1.ExtentsAllocated, 777)
		require.NoError(t, err)
		require.Equal(t, v1.Extents{Extents: []v1.Extent{{Offset: 777, Length: 2*mib - 777}}, End: 4 * mib}, list)
		_, err = c.Exports().Extents(ctx, "demo", x.ID, 0, v1.ExtentsChanged, 0)
		require.ErrorContains(t, err, "changes of disk 0 are not known")
		_, err = c.Exports().Extents(ctx, "demo", x.ID, 0, v1.ExtentsAllocated, 4*mib+1)
		require.ErrorContains(t, err, "offset")
		_, err = c.Exports().ReadRange(ctx, "demo", x.ID, 1, 0, 1)
		require.ErrorContains(t, err, "disk 1")
		_, err = c.Exports().ReadRange(ctx, "demo", x.ID, 0, 4*mib, 1)
		refused(t, http.StatusRequestedRangeNotSatisfiable, err)

		// A read that its client does not drain holds up no other, and both resume after a cut.
		began := time.Now()
		stalled, err := c.Exports().ReadRange(ctx, "demo", x.ID, 0, 1, 4*mib-3)
		require.NoError(t, err)
		other, err := c.Exports().ReadRange(ctx, "demo", x.ID, 0, 513, mib)
		require.NoError(t, err)
		require.Less(t, time.Since(began), time.Second)
		for len(conns) > 0 {
			_ = (<-conns).Close()
		}
		for want, from := range map[string]io.Reader{string(content[1 : 4*mib-2]): stalled, string(content[513:][:mib]): other} {
			got, err := io.ReadAll(from)
			require.NoError(t, err)
			require.True(t, want == string(got))
		}

		for range 5 {
			time.Sleep(time.Minute + 50*time.Second)
			_, err = c.Exports().Extents(ctx, "demo", x.ID, 0, v1.ExtentsAllocated, 4*mib)
			require.NoError(t, err, "each request keeps the export open")
		}
		time.Sleep(2*time.Minute + time.Second)
		_, err = c.Exports().ReadRange(ctx, "demo", x.ID, 0, 0, 1)
		refused(t, http.StatusNotFound, err)
		require.NotContains(t, r.auditText(), "read-export-disk")
	})
}

func TestRangeHeaders(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		r := newRig(t, false)
		c := r.As("ann")
		fillData(t, c)
		x, err := c.Exports().Open(t.Context(), "demo", v1.NewExport{})
		require.NoError(t, err)
		token := "Bearer " + r.token("ann", v1.NewToken{Role: v1.RoleExport}).Token
		for header, want := range map[string]string{
			"bytes=2-4": "bytes 2-4/4194304", "bytes=4194300-": "bytes 4194300-4194303/4194304", "bytes=4194303-9999999": "bytes 4194303-4194303/4194304",
			"": "", "bytes=-5": "", "bytes=5-4": "", "bytes=0-1,3-4": "", "items=0-1": "", "bytes=0-18446744073709551615": "",
		} {
			status, text, answer := r.ask(r.browser(), http.MethodGet, "/v1/vms/demo/exports/"+x.ID+"/disks/0/data", "", "Authorization", token, "Range", header)
			require.Equal(t, want, answer.Get("Content-Range"), header)
			if want == "" {
				require.Equal(t, http.StatusBadRequest, status, header)
				require.Contains(t, text, "Range: found")
			}
		}
	})
}

func TestEndOfAnExportAbortsReadsOfHungStorage(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		pool := new(faulty.Injector)
		r := newRig(t, false, func(h *node.Host) {
			pool.Disk = h.Disks[0].Disk
			h.Disks[0].Disk = faulty.Abortable{Injector: pool}
		})
		c := r.As("ann")
		fillData(t, c)
		x, err := c.Exports().Open(t.Context(), "demo", v1.NewExport{Owner: "abcd"})
		require.NoError(t, err)
		pool.Hold(faulty.Reads)
		defer pool.Release()
		failed := make(chan error)
		go func() {
			_, err := c.Exports().ReadRange(t.Context(), "demo", x.ID, 0, 0, 512)
			failed <- err
		}()
		synctest.Wait()
		require.NotZero(t, pool.Held())
		require.NoError(t, c.Exports().Close(t.Context(), "demo", x.ID))
		refused(t, http.StatusNotFound, <-failed)
	})
}

func TestCheckpointsExpireAndAreLimited(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		r := newRig(t, false)
		ctx, c := t.Context(), r.As("ann")
		fillData(t, c)
		open := func(key string) (v1.Export, error) {
			return c.Exports().Open(ctx, "demo", v1.NewExport{Key: key, Checkpoint: v1.NewCheckpoint{Keep: 60, Notes: "of \x1b" + key}})
		}
		list := func() []v1.Snapshot {
			all, err := c.Snapshots().List(ctx, "demo")
			require.NoError(t, err)
			return all
		}
		_, err := open("")
		require.ErrorContains(t, err, "checkpoint: it needs a key")
		for i := range 7 {
			x, err := open(fmt.Sprint(i))
			require.NoError(t, err)
			require.NoError(t, c.Exports().Close(ctx, "demo", x.ID))
		}
		reading, err := open("last")
		require.NoError(t, err)
		_, err = open("too many")
		require.ErrorContains(t, err, "has 8 checkpoints already")
		first := list()[0]
		require.True(t, first.Checkpoint)
		require.NotContains(t, first.Notes, "\x1b")
		require.Equal(t, first.Made.Add(time.Minute), first.Expires)
		standby, err := c.Exports().Open(ctx, "demo", v1.NewExport{Key: "standby"})
		require.NoError(t, err, "checkpoints do not stop a replica")

		for range 3 {
			time.Sleep(time.Minute)
			_, err = c.Exports().Extents(ctx, "demo", reading.ID, 0, v1.ExtentsAllocated, 0)
			require.NoError(t, err)
		}
		require.Len(t, list(), 2, "the one that is being read stays")
		require.NotContains(t, r.problemTexts(), "has expired")
		time.Sleep(4 * time.Minute)
		require.Len(t, list(), 1)
		require.Equal(t, standby.Snapshot.Name, list()[0].Name)
	})
}

func TestExportsThatWaitForTheirSnapshotsCountToo(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		pool := new(faulty.Injector)
		r := newRig(t, false, func(h *node.Host) {
			pool.Disk = h.Disks[0].Disk
			h.Disks[0].Disk = pool
		})
		c, results := r.As("ann"), make(chan error, 18)
		for i := range cap(results) {
			name := fmt.Sprint("vm", i)
			require.NoError(t, c.Volumes().Create(t.Context(), "main/"+name, mib))
			_, err := c.VMs().Define(t.Context(), v1.NewDefinition{Text: fmt.Sprintf("{name: %s, memory: 2M, kernel: talk, disks: [{volume: main/%[1]s}]}", name)})
			require.NoError(t, err)
		}
		pool.Hold(faulty.All)
		for i := range cap(results) {
			go func() {
				_, err := c.Exports().Open(t.Context(), fmt.Sprint("vm", i), v1.NewExport{})
				results <- err
			}()
		}
		time.Sleep(time.Second)
		pool.Release()
		outcomes := map[errcode.Code]int{}
		for range cap(results) {
			outcomes[v1.CodeOf(<-results)]++
		}
		require.Equal(t, map[errcode.Code]int{v1.CodeOf(nil): 16, errcode.TooMany: 2}, outcomes)
	})
}

func TestVolumeHandles(t *testing.T) {
	bothWays(t, func(t *testing.T, r *rig) {
		c, _ := r.client()
		ctx, handles, content := t.Context(), c.VolumeHandles(), fillData(t, c)
		sector := bytes.Repeat([]byte{0xAA}, 512)
		h, err := handles.Open(ctx, "main/data", v1.NewVolumeHandle{})
		require.NoError(t, err)
		require.ErrorContains(t, handles.Write(ctx, h.ID, 0, sector), "is open for reading")
		require.ErrorContains(t, handles.Zero(ctx, h.ID, v1.ZeroRange{Extent: v1.Extent{Length: 512}}), "is open for reading")
		_, err = handles.Open(ctx, "main/data", v1.NewVolumeHandle{Write: true})
		refused(t, http.StatusConflict, err)
		require.Error(t, r.FindVM("demo").Start())

		time.Sleep(2*time.Minute + time.Second)
		refused(t, http.StatusNotFound, handles.Close(ctx, h.ID))
		h, err = handles.Open(ctx, "main/data", v1.NewVolumeHandle{Write: true})
		require.NoError(t, err)
		require.ErrorContains(t, handles.Write(ctx, h.ID, 1, sector), "not whole sectors")
		require.ErrorContains(t, handles.Write(ctx, h.ID, 4*mib, sector), "exceed the volume")
		require.ErrorContains(t, handles.Write(ctx, h.ID, 0, nil), "Content-Length")
		require.ErrorContains(t, handles.Zero(ctx, h.ID, v1.ZeroRange{Extent: v1.Extent{Offset: 512, Length: 1<<64 - 512}}), "exceed the volume")
		require.NoError(t, handles.Write(ctx, h.ID, 3*mib, sector))
		require.NoError(t, handles.Zero(ctx, h.ID, v1.ZeroRange{Extent: v1.Extent{Offset: 512, Length: mib}, Unmap: true}))
		require.NoError(t, handles.Flush(ctx, h.ID))
		copy(content[3*mib:], sector)
		clear(content[512:][:mib])
		data, err := handles.ReadRange(ctx, h.ID, 0, h.Size)
		require.NoError(t, err)
		got, err := io.ReadAll(data)
		require.NoError(t, err)
		require.True(t, bytes.Equal(content, got))
		require.NoError(t, handles.Close(ctx, h.ID))
		audit := r.auditText()
		require.Equal(t, 3, strings.Count(audit, "write=true"), audit)
		require.NotContains(t, audit, "write-volume")
	})
}
