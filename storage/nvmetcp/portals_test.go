package nvmetcp

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
)

func TestSetPortals(t *testing.T) {
	move := func(t *testing.T, a *array, m *multipath, d block.Disk, portals []string) {
		require.NoError(t, m.SetPortals([]string{"192.0.2.9:4420"}))
		time.Sleep(20 * time.Second)
		require.NoError(t, write(d, 1), "the old path stays until a new one works")
		require.NoError(t, m.SetPortals(portals[1:]))
		time.Sleep(10 * time.Second)
		if g, ok := d.(*Registry); ok { // as its user does for a path that is not registered
			require.Equal(t, block.RegistryState{Up: 2, Registered: 1}, g.State())
			require.NoError(t, g.Register(t.Context(), 8))
		}
		time.Sleep(10 * time.Second)
		require.Equal(t, []block.Path{{Portal: portals[1], State: "active"}}, m.Paths())
		a.setPort(0, false)
		require.NoError(t, write(d, 2))
		requireContent(t, d, 2)
	}
	simulate(t, "disk", func(t *testing.T) {
		a := newFake(t)
		c, _ := a.node(t, 1)
		c.Portals = c.Portals[:1]
		d, err := Open(t.Context(), c)
		require.NoError(t, err)
		defer d.Close()
		require.NoError(t, d.Fence(t.Context(), 7))
		move(t, a, &d.multipath, d, a.config.Portals)
	})
	simulate(t, "registry", func(t *testing.T) {
		a := newFake(t)
		c, _ := a.node(t, 1)
		c.Portals = c.Portals[:1]
		g, err := OpenRegistry(t.Context(), c)
		require.NoError(t, err)
		defer g.Close()
		require.NoError(t, g.Register(t.Context(), 7))
		move(t, a, &g.multipath, g, a.config.Portals)
	})
}
