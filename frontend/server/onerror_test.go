package server_test

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/boot/layout"
	"ringo/devices/virtio"
	"ringo/devices/virtio/virtiotest"
	"ringo/hv"
	"ringo/storage/block"
)

func TestExplicitReportDiffersFromTheDefault(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s, ctx := install(t).AddMember("a"), t.Context()
		policies := func() (all []string) {
			v, err := s.As("ann").VMs().Get(ctx, "db")
			require.NoError(t, err)
			for _, d := range v.Latest().Disks {
				all = append(all, d.OnError)
			}
			return all
		}
		var v v1.VM
		d := v1.Definition{Name: "db", Memory: 8 * mib, Kernel: "talk", Disks: []v1.DefinedDisk{{RAM: mib}, {RAM: mib, OnError: "report"}}}
		require.NoError(t, s.As("ann").Do(ctx, http.MethodPost, "/v1/vms", "", d, &v))
		require.NoError(t, s.As("ann").Do(ctx, http.MethodPut, "/v1/vms/db", client.Any, v.Definition, nil))
		s.Boot(nil)
		require.Equal(t, []string{"", "report"}, policies(), "after a round trip and a restart")

		require.NoError(t, s.FindVM("db").Start())
		edits := []v1.Edit{{Op: v1.EditSet, Key: "disks[0].on-error", Value: "report"}, {Op: v1.EditRemove, Key: "disks[1].on-error"}}
		require.NoError(t, s.As("ann").Do(ctx, http.MethodPatch, "/v1/vms/db", client.Any, v1.VMPatch{Edits: edits}, nil))
		require.Equal(t, []string{"report", ""}, policies())
		v, err := s.As("ann").VMs().Get(ctx, "db")
		require.NoError(t, err)
		require.Len(t, v.Pending, 2)
		require.Contains(t, v.Pending[0].New, "on-error: report")
	})
}

func TestFailedRequestsAreCounted(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i := install(t)
		disks := withNVMe(i)
		i.More = "  - {name: db, machine: ringo-3, memory: 8M, kernel: talk, disks: [{device: nvme0n1}]}\n"
		s := i.Add("a")
		require.NoError(t, s.FindVM("db").Start())
		synctest.Wait()
		space, _, mmio := s.FindVM("db").Machine().(*hv.VM).Buses()
		d := virtiotest.AttachECAM(t, space, mmio, uint64(layout.Q35ECAMBase), 1, 4<<20)
		d.Start(0, 8)
		for _, err := range []error{block.ErrMedium, block.ErrNoSpace} {
			(*disks)[0].Fail(err)
			write := append([]byte{1}, make([]byte, 15)...)
			d.Queues[0].Add([]virtio.Buffer{d.Put(write), d.Room(512)}, []virtio.Buffer{d.Room(1)})
			d.Queues[0].Kick()
			synctest.Wait()
		}
		time.Sleep(2500 * time.Millisecond)
		v, err := s.As("ann").VMs().Details(t.Context(), "db")
		require.NoError(t, err)
		require.Equal(t, []uint64{1, 3}, []uint64{v.Disks[0].Failed, v.Disks[0].Retried})
		require.Contains(t, v.Disks[0].LastError, "no space")
		require.Contains(t, v.Waiting, "waits for its disk device nvme0n1: no space")
		metrics := (&site{s, t}).metricsPage()
		for _, sample := range []string{`failed_requests_total{vm="db"} 1`, `retries_total{vm="db"} 3`, `waiting{vm="db"} 1`} {
			require.Contains(t, metrics, "ringo_vm_disk_"+sample+"\n")
		}
		(*disks)[0].Fail(nil)
	})
}
