package iscsi

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
)

func TestSetPortals(t *testing.T) {
	type movable interface {
		block.Disk
		SetPortals([]string) error
		Paths() []Path
	}
	for name, openBy := range map[string]func(*testing.T, Config) movable{
		"disk": func(t *testing.T, c Config) movable {
			d := open(t, c)
			require.NoError(t, d.Fence(t.Context(), 7))
			return d
		},
		"registry": func(t *testing.T, c Config) movable {
			r, err := OpenRegistry(t.Context(), c)
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, r.Close()) })
			require.NoError(t, r.Register(t.Context(), 7))
			return r
		},
	} {
		simulate(t, name, func(t *testing.T) {
			target, c := newTarget(t, 2)
			portals := c.Portals
			c.Portals = portals[:1]
			d := openBy(t, c)
			require.NoError(t, d.SetPortals([]string{"192.0.2.99"}))
			time.Sleep(20 * time.Second)
			require.NoError(t, block.WriteAt(d, sectorOf(1), 0), "the old path stays until a new one works")
			for i, portal := range []string{portals[1], portals[0]} {
				require.NoError(t, d.SetPortals([]string{portal}))
				time.Sleep(10 * time.Second)
				if r, ok := d.(*Registry); ok { // as its user does for a path that is not registered
					require.Equal(t, block.RegistryState{Up: 2, Registered: 1}, r.State())
					require.NoError(t, r.Register(t.Context(), uint64(8+i)))
				}
				time.Sleep(10 * time.Second)
				require.Equal(t, []Path{{Portal: portal, State: "active"}}, d.Paths())
				require.Equal(t, 1, target.Sessions())
				require.NoError(t, block.WriteAt(d, sectorOf(byte(2+i)), 0))
				require.EqualValues(t, 2+i, firstByte(target))
			}
			require.Zero(t, target.Resets())
		})
	}
}
