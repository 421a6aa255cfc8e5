package server_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
	"ringo/network/nettest"
	vswitch "ringo/network/switch"
)

func bondedSite(t *testing.T) *site { return &site{install(t).WithBonds().Add("bonded"), t} }

func TestBondMetrics(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := bondedSite(t)
		time.Sleep(5 * time.Second)
		p, err := s.Node.Networks.List()[1].Add(vswitch.PortConfig{})
		require.NoError(t, err)
		p.Send([]ether.Frame{nettest.Frame(nettest.Ethernet(ether.Broadcast, ether.MAC{2, 7}, 0x88B5, make([]byte, 86)))})
		page := s.metricsPage()
		require.Contains(t, page, `ringo_uplink_state{network="near",nic="eth0",mode="lacp",state="active",partner="02:00:00:00:00:02"} 1`)
		require.Contains(t, page, `ringo_uplink_bytes_total{network="near",nic="eth0",way="sent"} 100`)
		require.Contains(t, page, `ringo_uplink_bytes_total{network="far",nic="eth1",way="received"} 100`)
		require.Contains(t, page, `ringo_problems{kind="bond"} 0`)
	})
}
