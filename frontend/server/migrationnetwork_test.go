package server_test

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/frontend/server"
)

// TestMigrationNetwork: live migrations within a cluster take it, and management while it is down.
// Nothing else is served there.
func TestMigrationNetwork(t *testing.T) { onFakeClock(t, testMigrationNetwork) }

func testMigrationNetwork(t *testing.T) {
	i := install(t)
	own := func(node string) netip.Addr { return netip.AddrFrom4([4]byte{127, 9, 0, node[0]}) }
	var overMigration, overManagement atomic.Int32
	var down atomic.Bool
	all := threeMembers(t, i, func(c *server.Config) {
		name := c.Keys.Name
		c.MigrationAddresses = func() []netip.Addr { return []netip.Addr{own(name)} }
		c.DialNode = i.Network.Dial
		c.DialBulk = func(ctx context.Context, network, address string) (net.Conn, error) {
			overManagement.Add(1)
			return i.Network.Dial(ctx, network, address)
		}
		c.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			if down.Load() {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			require.True(t, strings.HasPrefix(address, "127.9."), address)
			overMigration.Add(1)
			return i.Network.Dial(ctx, network, address)
		}
	})
	for name, s := range all {
		i.Network.Alias(s.Address, own(name).String()+":443")
	}
	a := all["a"]
	require.NoError(t, a.do(http.MethodPost, "/v1/vms", v1.Definition{Name: "web", Memory: 8 * mib, Kernel: "talk"}, nil))
	a.act("web", "start")
	require.NoError(t, a.migrate("web", "b"))
	require.NotZero(t, overMigration.Load())
	require.Zero(t, overManagement.Load())

	down.Store(true)
	require.NoError(t, all["b"].migrate("web", "c"))
	require.NotZero(t, overManagement.Load())
	require.True(t, all["b"].logHas("node c does not answer on its migration network"))

	there := *a.Site
	there.Address = own("a").String() + ":443"
	for _, path := range []string{"/", "/v1/node", "/v1/arrivals", "/v1/nodes/b/node"} {
		refused(t, http.StatusForbidden, there.As("ann").Do(t.Context(), http.MethodGet, path, "", nil, nil))
	}
}
