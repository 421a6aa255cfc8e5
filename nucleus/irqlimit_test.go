package nucleus

import (
	"testing"
	"time"
	"unsafe"

	"github.com/stretchr/testify/require"
)

// A device interrupts every gap microseconds for a second, and one with a lower vector waits all the time.
func TestInterruptLimit(t *testing.T) {
	for name, test := range map[string]struct {
		assigned bool
		gap      uint64
		want     int
		limited  bool
	}{
		"flood of a VM's device": {true, 1, 50_000, true},
		"flood":                  {false, 1, 250_000, true},
		"fast disk":              {false, 5, 200_000, false},
	} {
		t.Run(name, func(t *testing.T) {
			resetIRQs()
			page, c, before := &apicRegisters, &cpus[0], ticksPerUs
			clear(page[:])
			apicPage = uintptr(unsafe.Pointer(page))
			ticksPerUs = 1
			c.armed = 1
			c.irqCharged = 0
			t.Cleanup(func() { apicPage, ticksPerUs, *c = 0, before, CPU{} })
			lowFD, highFD := openFD(fdEvent, 0, 0), openFD(fdEvent, 0, 0)
			low, high := &Interrupt{irq: uintptr(bindMSI(0, lowFD))}, &Interrupt{irq: uintptr(bindMSI(0, highFD))}
			if test.assigned {
				high.SetAssigned()
			}
			page[(apicIRR+vectorDevice/32*16)/4] = 3 << (vectorDevice % 32)
			for now := uint64(1); now <= 1e6; now += test.gap {
				if c.irqResume != 0 && now >= c.irqResume {
					c.resumeInterrupts(now)
				}
				b := c.binding(uint32(high.irq))
				if page[apicTPR/4]>>4 < uint32(high.irq)>>4 {
					c.chargeInterrupt(b, now)
					c.limitInterrupts(now)
					c.deliverInterrupt(b)
				}
			}
			require.InEpsilon(t, test.want, fdTable[highFD].count, 0.02)
			require.Equal(t, test.limited, fdTable[lowFD].count > 3000, "the lower vector is served after each pause")
			require.Equal(t, test.limited, high.Limited() > 900*time.Millisecond)
			require.Zero(t, high.Limited())
			require.Less(t, low.Limited(), 20*time.Millisecond)
		})
	}
}
