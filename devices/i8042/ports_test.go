package i8042_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices/clock/clocktest"
	"ringo/devices/devtest"
)

type connected struct {
	*fixture
	clock       *clocktest.Fake
	irq1, irq12 devtest.Line
}

func newConnected(mode byte) *connected {
	c := &connected{fixture: newFixture(), clock: clocktest.NewFake(time.Time{})}
	c.Connect(c.clock, &c.irq1, &c.irq12)
	out(c.cmd, 0x60)
	out(c.data, mode)
	return c
}

// drain reads all that comes within a second, as a driver that polls does.
func (c *connected) drain() (keyboard, mouse []byte) {
	for range 250 {
		for status := in(c.cmd); status&1 != 0; status = in(c.cmd) {
			if status&0x20 != 0 {
				mouse = append(mouse, in(c.data))
			} else {
				keyboard = append(keyboard, in(c.data))
			}
		}
		c.clock.Advance(4 * time.Millisecond)
	}
	return keyboard, mouse
}

func (c *connected) toKeyboard(p ...byte) (replies []byte) {
	for _, v := range p {
		out(c.data, v)
		got, _ := c.drain()
		replies = append(replies, got...)
	}
	return replies
}

func (c *connected) toMouse(p ...byte) (replies []byte) {
	for _, v := range p {
		out(c.cmd, 0xD4)
		out(c.data, v)
		_, got := c.drain()
		replies = append(replies, got...)
	}
	return replies
}

func TestScanCodes(t *testing.T) {
	for mode, want := range map[byte][]byte{
		0x43: {0x1E, 0x9E, 0xE0, 0x53, 0xE0, 0xD3, 0xE1, 0x1D, 0x45, 0xE1, 0x9D, 0xC5},
		0x03: {0x1C, 0xF0, 0x1C, 0xE0, 0x71, 0xE0, 0xF0, 0x71, 0xE1, 0x14, 0x77, 0xE1, 0xF0, 0x14, 0xF0, 0x77},
	} {
		c := newConnected(mode)
		for _, code := range []uint16{0x1E, 0xE053, 0xE11D} { // A, Delete, Pause
			c.Key(code, true)
			c.Key(code, false)
		}
		require.False(t, c.irq1.Level(), "the VM's time stands still")
		got, _ := c.drain()
		require.Equal(t, want, got)
		require.Equal(t, len(want), c.irq1.Rises(), "an edge for each byte")
	}
}

func TestKeyboardCommands(t *testing.T) {
	c := newConnected(0x43)
	require.Equal(t, []byte{0xFA, 0xAA, 0xFA, 0xAB, 0x41, 0xFA, 0xFA, 0xEE, 0xFA, 0xFA, 0x41}, c.toKeyboard(0xFF, 0xF2, 0xED, 7, 0xEE, 0xF0, 0))
	out(c.cmd, 0xAD)
	c.Key(1, true)
	got, _ := c.drain()
	require.Empty(t, got)
	out(c.cmd, 0xAE)
	got, _ = c.drain()
	require.Equal(t, []byte{1}, got, "it has waited for the port")
}

func TestAFullQueueReleasesItsKeys(t *testing.T) {
	c := newConnected(0x43)
	for range 5000 {
		c.Key(0x2A, true)
	}
	c.Key(0x2A, false)
	var all []byte
	for range 6 {
		got, _ := c.drain()
		require.LessOrEqual(t, len(got), 250)
		all = append(all, got...)
	}
	require.Len(t, all, 1025)
	require.EqualValues(t, 0xAA, all[1024])
}

func TestWheelMouse(t *testing.T) {
	c := newConnected(0x43)
	require.Equal(t, []byte{0xFA, 0xAA, 0}, c.toMouse(0xFF))
	require.Equal(t, []byte{0xFA, 3, 0xFA}, c.toMouse(0xF3, 200, 0xF3, 100, 0xF3, 80, 0xF2, 0xF4)[6:])
	c.Move(200, 5, 0, 0)
	c.Move(0, 0, 1, 1)
	c.Move(0, 0, 0, 0)
	_, got := c.drain()
	require.Equal(t, []byte{0x28, 127, 0xFB, 0, 8, 73, 0, 0, 9, 0, 0, 0xFF, 8, 0, 0, 0}, got)
	require.Zero(t, c.irq1.Rises())
}

func TestInputMigrates(t *testing.T) {
	c, other := newConnected(0x43), newConnected(0)
	c.toMouse(0xF4)
	c.Key(0xE01D, true)
	c.Key(0xE01D, false)
	c.clock.Advance(4 * time.Millisecond)
	c.Move(0, 0, 0, 2)
	devtest.RoundTrip(t, c, other)
	devtest.Golden(t, "testdata/i8042-ps2.state", c, other)
	require.True(t, other.irq1.Level())
	keyboard, mouse := other.drain()
	require.Equal(t, []byte{0xE0, 0x1D, 0xE0, 0x9D}, keyboard)
	require.Equal(t, []byte{0x0A, 0, 0}, mouse)
}

func FuzzConnected(f *testing.F) {
	f.Add([]byte{0x84, 0, 0, 0xD4, 0x80, 0, 0, 0xF4, 0xC0, 200, 0, 0x00, 0, 0, 0x80, 0, 0, 0xEB})
	f.Fuzz(func(t *testing.T, data []byte) {
		c := newConnected(3)
		devtest.Hammer(data, []devtest.Region{{Handler: c.data, Size: 1}, {Handler: c.cmd, Size: 1}}, func(n uint8) {
			c.Key(uint16(n)<<8|uint16(n>>1), n&1 == 0)
			c.Move(int(n)*100, -int(n), int(n), n)
			c.clock.Advance(time.Duration(n) * time.Millisecond)
		})
		devtest.RoundTrip(t, c, newConnected(0))
	})
}
