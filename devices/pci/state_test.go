package pci_test

import (
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/devices/devtest"
	"ringo/devices/pci"
	"ringo/snapshot"
)

// used is a fixture in which nothing has its value after power-on.
func used(t *testing.T) *fixture {
	f := newFixture(t)
	f.set(1, 4, 2, 6)
	f.set(1, 0x10, 4, low+0x20_0000)
	f.mmio.Write(uint64(f.get(1, 0x20, 4)), []byte{0, 0x10, 0xE0, 0xFE})
	f.mmio.Write(uint64(f.get(1, 0x20, 4))+24, []byte{0x41, 0, 0, 0, 0, 0, 0, 0})
	f.set(1, f.capability(t, 1, 0x11)+2, 2, 0x8000)
	f.card.Signal(0) // masked
	f.plain.SetINTx(true)
	return f
}

func TestSnapshot(t *testing.T) {
	f, to := used(t), newFixture(t)
	devtest.RoundTrip(t, f, to)
	require.Equal(t, f.mmio.Regions()[0].Start, to.mmio.Regions()[0].Start)
	require.True(t, to.lines[1].Level())
	require.Empty(t, to.take())
	to.mmio.Write(uint64(to.get(1, 0x20, 4))+12, make([]byte, 4))
	require.Equal(t, []message{{0xFEE0_1000, 0}}, to.take(), "it was pending")

	p := devtest.State(t, f)
	other := newFixture(t)
	require.NoError(t, other.Add(9, &pci.Function{Name: "more"}))
	require.ErrorIs(t, other.Restore(f.Schema(), snapshot.NewDecoder(f.Schema(), p)), snapshot.ErrField)
}

// TestGoldenState: what an older build saved is read, and saved alike.
func TestGoldenState(t *testing.T) {
	devtest.Golden(t, "testdata/state-1", used(t), newFixture(t))
}

// TestMovesWhileUsed: BARs move, interrupts come and go and the state is saved
// while others access the function.
func TestMovesWhileUsed(t *testing.T) {
	f := newFixture(t)
	var wg sync.WaitGroup
	for n, do := range []func(i int){
		func(i int) { f.set(1, 0x10, 4, uint32(low+0x10_0000+i%8*4096)) },
		func(i int) { f.set(1, 4, 2, uint32(i%8)|2) },
		func(i int) { f.mmio.Read(uint64(low+0x10_0000+i%8*4096), make([]byte, 4)) },
		func(i int) {
			f.card.Signal(i % 3)
			f.card.SetINTx(i%2 == 0)
		},
		func(i int) {
			f.plain.SetINTx(i%2 == 0)
			devtest.State(t, f)
		},
	} {
		wg.Go(func() {
			for i := range 300 {
				do(i + n)
			}
		})
	}
	wg.Wait()
	f.set(1, 0x10, 4, low+0x10_0000)
	f.set(1, 4, 2, 2)
	require.NotNil(t, f.mmio.Lookup(low+0x10_0000))
}

func FuzzAccess(f *testing.F) {
	f.Add([]byte{0x82, 4, 0x80, 7, 0, 0, 0, 0x82, 0x10, 0x80, 0, 0, 0, 0xC1, 0xC0, 1})
	f.Fuzz(func(t *testing.T, data []byte) {
		x := newFixture(t)
		regions := []devtest.Region{
			{Handler: x.ECAM(), Size: 0x9000}, {Handler: x.Ports(x.reset), Size: 8},
			{Handler: x.card.BARs[4].Handler, Size: x.card.BARs[4].Size},
		}
		devtest.Hammer(data, regions, func(n uint8) {
			x.card.Signal(int(n) % 4)
			x.plain.SetINTx(n&1 != 0)
		})
		require.NoError(t, newFixture(t).Restore(x.Schema(), snapshot.NewDecoder(x.Schema(), devtest.State(t, x))))
	})
}

func FuzzRestore(f *testing.F) {
	x := newFixture(f)
	f.Add(devtest.State(f, x))
	f.Fuzz(func(t *testing.T, p []byte) {
		x := newFixture(t)
		if x.Restore(x.Schema(), snapshot.NewDecoder(x.Schema(), p)) == nil {
			require.NoError(t, newFixture(t).Restore(x.Schema(), snapshot.NewDecoder(x.Schema(), devtest.State(t, x))))
		}
	})
}
