package hpet_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices"
	"ringo/devices/clock/clocktest"
	"ringo/devices/devtest"
	"ringo/devices/hpet"
)

// Registers and bits of the specification.
const (
	config, status, counter           = 0x10, 0x20, 0xF0
	timer0, comparator0               = 0x100, 0x108
	timer2, comparator2               = 0x140, 0x148
	run, legacy                       = 1, 2
	level, enable, periodic, setValue = 2, 4, 8, 0x40
	narrow, route21                   = 0x100, 21 << 9
	ms                                = 100_000
)

type fixture struct {
	*hpet.HPET
	clock             *clocktest.Fake
	irq0, irq8, gsi21 devtest.Line
}

func newFixture() *fixture {
	f := &fixture{clock: clocktest.NewFake(time.Time{})}
	f.HPET = hpet.New(hpet.Config{Clock: f.clock, IRQ0: &f.irq0, IRQ8: &f.irq8, FirstRoute: 20, Routes: []devices.Line{devices.NoLine, &f.gsi21}})
	f.clock.Advance(time.Second)
	return f
}

func (f *fixture) get(off uint64, n int) uint64 {
	p := make([]byte, n)
	f.Read(off, p)
	return devices.Value(p)
}

func (f *fixture) set(off uint64, n int, v uint64) {
	p := make([]byte, n)
	devices.PutValue(p, v)
	f.Write(off, p)
}

func TestCounter(t *testing.T) {
	f := newFixture()
	require.Equal(t, uint64(10_000_000<<32|0x8086A201), f.get(0, 8))
	require.EqualValues(t, 3<<20, f.get(timer2+4, 4), "the inputs that it can take")
	f.set(counter+4, 4, 7)
	f.set(config, 4, run)
	f.clock.Advance(time.Millisecond)
	f.set(config, 4, 0)
	f.clock.Advance(time.Millisecond)
	require.Equal(t, []uint64{ms, 7}, []uint64{f.get(counter, 4), f.get(counter+4, 4)})
	require.Zero(t, f.clock.Armed())
}

func TestPeriodicInThePlaceOfThePIT(t *testing.T) {
	f := newFixture()
	devices.Pulse(f.PIT())
	require.Equal(t, 1, f.irq0.Rises())
	f.set(timer0, 4, enable|periodic|setValue|narrow)
	f.set(comparator0, 4, 5*ms)
	f.set(comparator0, 4, ms)
	f.set(config, 4, run|legacy)
	devices.Pulse(f.PIT())
	f.RTC().Set(true)
	f.clock.Advance(5*time.Millisecond - 1)
	require.Equal(t, []int{1, 0}, []int{f.irq0.Rises(), f.irq8.Rises()})
	f.clock.Advance(10*time.Millisecond + 1)
	require.Equal(t, 12, f.irq0.Rises())
	require.EqualValues(t, 16*ms, f.get(comparator0, 4))

	other := newFixture()
	other.clock.Advance(15 * time.Millisecond)
	devtest.RoundTrip(t, f, other)
	devtest.Golden(t, "testdata/hpet.state", f, other)
	other.clock.Advance(2 * time.Millisecond)
	require.Equal(t, 2, other.irq0.Rises())
	other.set(config, 4, run)
	require.True(t, other.irq8.Level(), "the RTC has its line again")
}

func TestOneShotLevelAcrossTheWrap(t *testing.T) {
	f := newFixture()
	f.set(counter, 8, 1<<32-ms)
	f.set(timer2, 4, enable|level|narrow|route21)
	f.set(comparator2, 4, ms)
	f.set(config, 4, run)
	f.clock.Advance(2*time.Millisecond - 10)
	require.False(t, f.gsi21.Level())
	f.clock.Advance(10)
	require.True(t, f.gsi21.Level())
	require.EqualValues(t, 4, f.get(status, 4))
	f.set(status, 4, 4)
	f.clock.Advance(time.Second)
	require.Equal(t, 1, f.gsi21.Rises())
	require.False(t, f.gsi21.Level())
}

func TestTheRateIsBounded(t *testing.T) {
	f := newFixture()
	f.set(timer2, 4, enable|periodic|setValue|route21)
	f.set(comparator2, 8, 1)
	f.set(config, 4, run)
	f.clock.Advance(10 * time.Millisecond)
	require.InDelta(t, 100, f.gsi21.Rises(), 1)
}

func FuzzAccess(f *testing.F) {
	f.Add([]byte{0x82, 0, 1, 0x4C, 0, 0, 0, 0x82, 0x10, 0, 3, 0, 0, 0, 0xC0, 9, 0, 0})
	f.Fuzz(func(t *testing.T, data []byte) {
		f := newFixture()
		devtest.Hammer(data, []devtest.Region{{Handler: f, Size: hpet.Size}}, func(n uint8) { f.clock.Advance(time.Duration(n) * time.Millisecond) })
		f.Reset()
		require.Zero(t, f.clock.Armed())
		require.False(t, f.irq0.Level() || f.irq8.Level() || f.gsi21.Level())
	})
}
