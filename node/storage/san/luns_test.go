package san

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/node/errdefs"
	"ringo/node/log"
	"ringo/storage/block"
	iscsitarget "ringo/storage/iscsi/memtarget"
	"ringo/storage/nvmetcp/memtarget"
	"ringo/testkit/memnet"
)

// eachTransport runs a test on a manager whose LUN array/1 has one path that works and one that does not.
func eachTransport(t *testing.T, test func(t *testing.T, m *Manager, driver string)) {
	for driver, name := range map[string]string{"iscsi": "iqn.2026-01.org.example:a", "nvme-tcp": "nqn.2026-01.org.example:a"} {
		t.Run(driver, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var network memnet.Network
				s := bundle.SAN{Name: "array", Target: name, Portals: []string{"192.0.2.1:1", "192.0.2.2:1"}, Digests: true}
				if s.NVMe() {
					target := &memtarget.Target{Name: name, Hosts: []string{"nqn.2026-01.local.ringo:shop-1"}, Size: 1 << 20, NGUID: [16]byte{1}}
					target.Serve(network.Listen(s.Portals[0]))
					defer target.Close()
				} else {
					target := &iscsitarget.Target{Name: name, LUN: 1, Unit: iscsitarget.NewUnit(1 << 20)}
					target.Serve(network.Listen(s.Portals[0]))
					defer target.Close()
				}
				b := &bundle.Bundle{Node: bundle.Node{Name: "Shop_1"}, SANs: []bundle.SAN{s, {Name: "far", Target: name, Portals: s.Portals[1:]}}}
				test(t, NewManager(Env{Life: t.Context(), Log: log.New(), Bundle: func() *bundle.Bundle { return b }, Dial: network.Dial}), driver)
			})
		})
	}
}

func TestOpenForVM(t *testing.T) {
	eachTransport(t, func(t *testing.T, m *Manager, driver string) {
		h, err := m.OpenForVM(&Owner{VM: "web"}, &bundle.Disk{SAN: "array/1"}, false)
		require.NoError(t, err)
		require.NoError(t, block.WriteAt(h, make([]byte, 4096), 0))
		require.Equal(t, driver, m.Devices()[0].Driver)
		require.Equal(t, "web", m.List()[0].VM)
		probe, free, err := m.OpenRegistry(t.Context(), "array/1", "a probe", 1)
		require.NoError(t, err)
		defer free()
		for _, reserved := range []bool{true, false} {
			f, err := probe.Fences(t.Context())
			require.NoError(t, err)
			require.Equal(t, reserved, f.Owner&OwnKey != 0)
			if reserved {
				require.NoError(t, h.Close())
			}
		}
	})
}

func TestOpenRegistry(t *testing.T) {
	eachTransport(t, func(t *testing.T, m *Manager, driver string) {
		began := time.Now()
		_, _, err := m.OpenRegistry(t.Context(), "far/1", "pool main", 0)
		require.ErrorIs(t, err, ErrUnavailable)
		require.Less(t, time.Since(began), time.Second, "one attempt")

		r, free, err := m.OpenRegistry(t.Context(), "array/1", "pool main", 0)
		require.NoError(t, err)
		require.NoError(t, r.Register(t.Context(), 7))
		_, err = m.OpenForVM(&Owner{VM: "web"}, &bundle.Disk{SAN: "array/1"}, false)
		require.ErrorIs(t, err, errdefs.ErrInUse)
		_, freeProbe, err := m.OpenRegistry(t.Context(), "array/1", "a probe", 1)
		require.NoError(t, err)
		synctest.Wait()
		require.Len(t, m.Devices(), 1)
		require.NoError(t, freeProbe())
		require.Equal(t, driver, m.Devices()[0].Driver)
		require.Equal(t, "pool main", m.Devices()[0].User)
		require.Equal(t, 1, m.List()[0].Usable)
		require.Contains(t, m.Problems()[0].Text, "by 192.0.2.2:1 is down")
		require.NoError(t, free())
		require.Empty(t, m.Devices())

		require.NoError(t, m.Release(t.Context(), "array/1", func(keys []uint64) error {
			require.Equal(t, []uint64{7}, keys)
			return nil
		}))
	})
}

func TestScan(t *testing.T) {
	eachTransport(t, func(t *testing.T, m *Manager, driver string) {
		all := m.Scan(t.Context())
		require.Equal(t, []string{"active", "down"}, []string{all[0].Portals[0].State, all[0].Portals[1].State})
		require.Len(t, all[0].LUNs, 1)
		d := all[0].LUNs[0]
		require.Equal(t, []any{"array/1", driver, uint64(1 << 20), all[0].Portals}, []any{d.Name, d.Driver, d.Info.Size, d.Paths})
		require.Empty(t, all[1].LUNs)
		require.Contains(t, all[1].Portals[0].Why, "refused")
		require.Len(t, m.Unused(t.Context()), 1)

		h, err := m.OpenForVM(&Owner{VM: "web"}, &bundle.Disk{SAN: "array/1"}, false)
		require.NoError(t, err)
		defer h.Close()
		time.Sleep(scanInterval)
		require.Empty(t, m.Unused(t.Context()))
		require.Equal(t, 1, m.List()[0].Usable, "the scan has left the VM's session alone")
		require.NoError(t, block.WriteAt(h, make([]byte, 4096), 0))
	})
}
