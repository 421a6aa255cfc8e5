package passthrough

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/internal/passthrough"
)

func TestCardThatResetsItself(t *testing.T) {
	for name, restore := range map[string]func(*guest){
		"mlx4 and tg3 write the command register again": func(g *guest) { g.put(4, 2, 6) },
		"pci_restore_state writes only what differs":    func(g *guest) { g.get(4) },
	} {
		t.Run(name, func(t *testing.T) {
			g := newGuest(t, true)
			g.put(4, 2, 6)
			g.put(0x52, 2, 1)
			g.put(0xc8, 2, 6)
			g.forgot = true
			g.master = false
			g.kind = passthrough.NoInterrupts
			g.signals = nil
			g.tuned = [2]uint16{}
			restore(g)
			require.Equal(t, []any{false, true, passthrough.MSI, 1, uint16(6)}, []any{g.forgot, g.master, g.kind, len(g.signals), g.tuned[1]})

			g.master = false
			restore(g)
			require.True(t, g.master)
		})
	}
}

func TestOnlyATrustedGuestTunesItsCard(t *testing.T) {
	for trusted, want := range map[bool][2]uint16{true: {0x2020, 6}, false: {}} {
		g := newGuest(t, trusted)
		g.put(0xc8, 2, 0xffe6)
		g.put(0xa8, 2, g.get(0xa8)&^0x10)
		require.Equal(t, want, g.tuned)
		require.Empty(t, g.written)

		g.tuned = [2]uint16{}
		g.put(0xa8, 2, 0x8000)
		require.Zero(t, g.tuned, "after a reset both have the initial values")
	}
}
