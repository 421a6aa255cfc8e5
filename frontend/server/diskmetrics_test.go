package server_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/node"
	"ringo/node/nodetest"
	"ringo/node/storage/hostdisk"
	"ringo/storage/ram"
)

// wornSite has a worn disk, and a pool with a failed one.
func wornSite(t *testing.T) *site {
	i := install(t)
	withNVMe(i)
	addNVMe := i.Customize
	i.Customize = func(h *node.Host) {
		addNVMe(h)
		h.Disks = append(h.Disks, hostdisk.Disk{Name: "ssd", Driver: "ram", Disk: nodetest.WornDisk{Disk: ram.NewBytes(make([]byte, 1<<20), false)}})
	}
	s := &site{i.AddMember("a"), t}
	createTank(t, s.As("ann"))
	_, err := s.As("ann").Pools().Fail(t.Context(), "tank", []string{"nvme1n1"})
	require.NoError(t, err)
	eventually(t, "the readings", func() bool {
		page := s.metricsPage()
		return strings.Contains(page, "ringo_host_disk_smart{") && strings.Contains(page, "ringo_host_disk_slow{")
	})
	return s
}

func TestDiskMetrics(t *testing.T) { onFakeClock(t, testDiskMetrics) }

func testDiskMetrics(t *testing.T) {
	require.Subset(t, strings.Split(wornSite(t).metricsPage(), "\n"), []string{
		`ringo_lun_evacuation_left_bytes{pool="tank",lun="nvme1n1"} 0`, `ringo_lun_slow{pool="tank",lun="nvme0n1"} 0`,
		`ringo_host_disk_smart{disk="ssd",attribute="wear-percent"} 93`, `ringo_host_disk_failing{disk="ssd"} 0`,
		`ringo_host_disk_errors_total{disk="ssd"} 3`, `ringo_host_disk_latency_seconds{disk="ssd"} 0.002`,
	})
}
