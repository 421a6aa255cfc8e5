package server_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/boot/layout"
	"ringo/node"
)

func TestARaisedReservationWaitsForRoom(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		p := newTunedVM(t, install(t))
		c := p.As("ann")
		_, err := c.VMs().Create(t.Context(), v1.Definition{Name: "rival", Memory: 8 * mib, Kernel: "talk", CPUReservation: 100})
		require.NoError(t, err)
		require.NoError(t, p.FindVM("rival").Start())
		p.start("cpu-reservation: 60")
		p.set("cpu-reservation: 61")
		require.Len(t, p.get().Pending, 1)
		require.Contains(t, p.get().Pending[0].Reason, "has 60 % of 160 % left")
		require.EqualValues(t, 60, p.backend.Reserve.Load())
		require.Equal(t, v1.CPUReserve{Total: 160, Reserved: 160}, fetch[v1.Node](t, c, "/v1/node").CPUReserve)

		_, err = c.VMs().Patch(t.Context(), "rival", client.Any, v1.VMPatch{Edits: []v1.Edit{{Op: v1.EditSet, Key: "cpu-pins", Value: "2"}}})
		require.ErrorContains(t, err, "is pinned to CPU 2, and this node has 2 CPUs")
	})
}

func TestTheSecondConsole(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		p := newTunedVM(t, install(t))
		open := func() (*screen, error) {
			socket, err := p.As("oli").SecondConsole(t.Context(), "hot", 10, false)
			if err == nil {
				t.Cleanup(func() { _ = socket.CloseNow() })
			}
			return &screen{t: t, socket: socket}, err
		}
		p.start("")
		_, err := open()
		refused(t, http.StatusConflict, err)
		require.ErrorContains(t, err, "has no second serial port")
		p.set("second-serial-port: true")
		_, err = open()
		require.ErrorContains(t, err, "at its next start")
		p.stop()

		p.start("second-serial-port: true")
		first := openConsole(t, p.As("ann"), "hot")
		first.shows("ready")
		second, err := open()
		require.NoError(t, err)
		_, pio, _ := p.machine().Buses()
		pio.Write(layout.COM2Port, []byte("2"))
		second.shows("2")
		require.Equal(t, "2", second.text)
		require.True(t, first.last.Keyboard && second.last.Keyboard, "each port has a keyboard")
		second.types("k")
		time.Sleep(time.Second)
		typed := []byte{0}
		pio.Read(layout.COM2Port, typed)
		require.Equal(t, "k", string(typed))
	})
}

func TestTheNodesOwnLoadIsVisible(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i, began := install(t), time.Now()
		i.Customize = func(h *node.Host) {
			h.OwnUse = func() (time.Duration, uint64) { return time.Since(began) / 4, 48 * mib }
		}
		s := &site{i.Add("a"), t}
		time.Sleep(time.Minute)
		c := s.As("ann")
		require.Equal(t, v1.OwnLoad{CPU: 25, Memory: 48 * mib}, fetch[v1.Node](t, c, "/v1/node").Own)
		for _, rangeName := range []string{v1.RangeHours, v1.RangeYear} {
			h := fetch[v1.History](t, c, "/v1/history?range="+rangeName)
			require.InDelta(t, 25, h.Own.CPU[len(h.Own.CPU)-1], 0.1, rangeName)
			for name := range h.VMs {
				require.NotNil(t, s.FindVM(name))
			}
		}
		require.Contains(t, s.metricsPage(), `ringo_own_cpu_seconds_total{part="ringo"} 15`)
	})
}
