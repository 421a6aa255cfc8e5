package passthrough

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/internal/passthrough"
)

// failingCard does not come back from a reset while err is set.
type failingCard struct {
	*card
	err error
}

func (c *failingCard) Reset() error { return errors.Join(c.card.Reset(), c.err) }

// A function that has not come back from a reset has lost its addresses. An access to them ends with
// Unsupported Request, which many servers take for a fatal error.
func TestFailedResetKeepsTheGuestAway(t *testing.T) {
	for name, reset := range map[string]func(*guest){
		"FLR": func(g *guest) { g.put(0xa8, 2, 0x8000) },
		"of the guest": func(g *guest) {
			g.root.Reset()
			g.Devices.Reset()
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := newGuest(t, true)
			host, f := &failingCard{card: g.card}, g.functions[0]
			g.cfg.Assignment = host
			g.cfg.Log = t.Logf
			f.host = host
			f.log = t.Logf
			for _, host.err = range []error{errors.New("it did not come back"), nil} {
				reset(g)
				g.put(0x10, 4, 0)
				g.put(0x14, 4, guestBAR0>>32)
				g.put(0x20, 4, guestBAR4)
				g.put(4, 2, 6)
				g.put(0x72, 2, 0x8000)
				g.put(0x68, 4, 1)
				g.store(guestBAR4+0x1800, 1)
				_, mapped := g.stage2.Lookup(guestBAR0)
				reached := map[string]bool{
					"by the stage-2 table": mapped, "by exits": g.bar[0x1800] > 0, "configuration": g.written[0x68],
					"bus master": g.master, "MSI-X table": g.kind == passthrough.MSIX,
				}
				for what, is := range reached {
					require.Equal(t, host.err == nil, is, what)
				}
			}
		})
	}
}

// Accesses of any width, at the edges of configuration space, of the MSI-X table and of its BAR.
func TestAccessesOfAnyWidth(t *testing.T) {
	g, r := newGuest(t, true), rand.New(rand.NewPCG(3, 4))
	near := func(edges ...uint64) uint64 { return edges[r.IntN(len(edges))] - 8 + r.Uint64N(16) }
	g.put(4, 2, 6)
	g.put(0x72, 2, 0x8000)
	for range 5000 {
		p := make([]byte, 1+r.IntN(8))
		reg, addr := slot<<15+near(0x48, 0x68, 0xe0, 0x100, 0x1a8, 0x1000), guestBAR4+near(0x1000, 0x1400, 0x1800, 0x2000, 0x2010, 0x4000)
		g.root.ECAM().Write(reg, p)
		g.root.ECAM().Read(reg, p)
		g.mmio.Read(addr, p)
		clear(p)
		g.mmio.Write(addr, p)
	}
	require.NotEmpty(t, g.bar)
	for off := range g.bar {
		require.Less(t, off, uint64(0x4000))
	}
}
