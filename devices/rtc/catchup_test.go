package rtc_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices/clock/clocktest"
	"ringo/devices/rtc"
)

func TestLostInterrupts(t *testing.T) {
	const hz, watched = 64, 8
	for name, c := range map[string]struct {
		catchUp   bool
		late      time.Duration
		meanwhile [][2]uint8 // registers that are written afterwards
		want      int
	}{
		"are lost by default":    {false, 2 * time.Second, nil, 1 + watched*hz},
		"are made up":            {true, 2 * time.Second, nil, (2 + watched) * hz},
		"up to a limit":          {true, time.Hour, nil, 1 + (10+watched)*hz},
		"at a new rate":          {true, 2 * time.Second, [][2]uint8{{0x0A, 0x29}}, (2+watched)*2*hz - 1},
		"not after rate 0":       {true, 2 * time.Second, [][2]uint8{{0x0A, 0x20}, {0x0A, 0x2A}}, 1 + watched*hz},
		"not after they are off": {true, 2 * time.Second, [][2]uint8{{0x0B, 0x02}, {0x0B, 0x42}}, 1 + watched*hz},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture()
			if c.catchUp {
				f.CatchUp()
			}
			f.out(0x0A, 0x2A)
			f.out(0x0B, 0x42)
			f.clock.Advance(c.late + 1)
			for _, w := range c.meanwhile {
				f.out(w[0], w[1])
			}
			ticks := 0
			for range watched*1000 + 1 {
				if f.irq.Level() {
					require.EqualValues(t, 0xC0, f.in(0x0C)&0xC0)
					require.Zero(t, f.in(0x0C), "the next one comes later")
					ticks++
				}
				f.clock.Advance(time.Millisecond)
			}
			require.Equal(t, c.want, ticks)
		})
	}
}

// slowClock is the clock as a preempted thread sees it: time passes between any two readings.
type slowClock struct {
	*clocktest.Fake
	step, ahead time.Duration
}

func (c *slowClock) Now() time.Duration {
	c.ahead += c.step
	return c.Fake.Now() + c.ahead
}

// IRQ 8 is edge-triggered: without a new edge the guest would never read register C again.
func TestInterruptDuringAcknowledgeHasAnEdge(t *testing.T) {
	const period = time.Second / 64
	for catchUp, step := range map[bool]time.Duration{false: period, true: period / 4} {
		f := &fixture{clock: clocktest.NewFake(epoch)}
		slow := &slowClock{Fake: f.clock}
		f.RTC = rtc.New(slow, &f.irq, rtc.Memory{})
		f.h = f.Handler()
		if catchUp {
			f.CatchUp()
		}
		f.out(0x0A, 0x2A)
		f.out(0x0B, 0x42)
		f.clock.Advance(time.Second)
		slow.step = step
		require.EqualValues(t, 0xC0, f.in(0x0C)&0xC0)
		require.True(t, f.irq.Level())
		require.Equal(t, 2, f.irq.Rises(), "catch-up: %v", catchUp)
	}
}
