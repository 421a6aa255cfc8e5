package ahci

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/drivers/diskio"
	"ringo/drivers/pci"
)

func setModel(id []byte, model, firmware string) {
	for i, c := range fmt.Appendf(nil, "%-8s%-40s", firmware, model) {
		id[46+(i^1)] = c
	}
}

func TestHealthOfQuirkyDisks(t *testing.T) {
	for model, want := range map[string]struct {
		unreadable uint64
		readsLog   bool
	}{"Fake disk": {1, true}, "SATADOM-ML 3ME": {1, false}, "CT500MX500SSD1": {0, true}, "OCZ-VECTOR150": {1, true}} {
		synctest.Test(t, func(t *testing.T) {
			f := newFake(true, false)
			f.smart = &smartModel{pending: 1}
			disks, err := f.open(t)
			require.NoError(t, err)
			setModel(disks[0].id, model, "M3CR023")
			h, err := disks[0].Health()
			require.NoError(t, err)
			require.Equal(t, want.unreadable, h.Unreadable, model)
			var readsLog bool
			f.change(func() { readsLog = slices.Contains(f.history, ataReadLog) })
			require.Equal(t, want.readsLog, readsLog, model)
		})
	}
}

func TestLimitsOfQuirkyDisks(t *testing.T) {
	identify := func(adapterVendor uint16, model, firmware string) (limits diskio.Limits, ncq bool) {
		id, p := newFake(true, false).identify(), &port{}
		setModel(id, model, firmware)
		limits.Bytes = 1 << 20
		a := &Adapter{dev: &pci.Device{Vendor: adapterVendor}, caps: capQueueing}
		_, err := p.identify(id, &limits, a.queues(quirksOf(id)))
		require.NoError(t, err)
		return limits, p.queueing
	}
	for _, c := range []struct {
		adapter         uint16
		model, firmware string
		ncq             bool
	}{
		{0x8086, "Samsung SSD 870 EVO 1TB", "SVT02B6Q", true}, {0x1002, "Samsung SSD 870 EVO 1TB", "SVT02B6Q", false},
		{0x8086, "ST31500341AS", "SD17", false}, {0x8086, "ST31500341AS", "CC1H", true},
	} {
		_, ncq := identify(c.adapter, c.model, c.firmware)
		require.Equal(t, c.ncq, ncq, c)
	}
	limits := func(model string) diskio.Limits {
		l, _ := identify(0x8086, model, "1")
		return l
	}
	require.True(t, limits("INTEL SSDSC2BB480G7").FUA)
	require.False(t, limits("INTEL SSDSC2CT120A3").FUA)
	require.EqualValues(t, 128<<20, limits("SanDisk SD8SB8U512G1122").Discard)
	require.Zero(t, limits("M88V29").Discard)
	require.EqualValues(t, 512<<10, limits("LITEON EP1-KB480").Bytes)
}
