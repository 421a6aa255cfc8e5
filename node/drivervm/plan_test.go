package drivervm

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/internal/passthrough"
)

func TestMemoryGrowsWithTheFunctions(t *testing.T) {
	var devices []passthrough.Device
	for _, d := range []passthrough.Device{nic, hba} {
		for n := range 4 {
			d.Address = fmt.Sprint(d.Address[:len(d.Address)-1], n)
			devices = append(devices, d)
		}
	}
	r := newRig(t, 8<<30, devices...)
	vms := r.Manager.plan(r.plan)
	require.EqualValues(t, 512, vms[0].Memory>>20)
	require.EqualValues(t, 1088, vms[1].Memory>>20)
}

func TestWarningOfAGroupThatTheNodeShares(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 8<<30, nic, passthrough.Device{Address: "0000:02:00.0", Class: 0x010802, Group: nic.Group, Driver: "nvme"})
		r.Start(r.plan)
		synctest.Wait()
		require.Contains(t, fmt.Sprint(r.cfg.Log.Since(0)), "does not isolate its card from 0000:02:00.0 (driver nvme)")
	})
}
