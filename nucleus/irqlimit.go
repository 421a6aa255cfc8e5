package nucleus

import "math/bits"

// Each CPU limits the rate of its device interrupts by a leaky bucket. At the limit it raises its task
// priority above the devices' vectors for a moment. They stay pending in the APIC, so none is lost, and the
// timer and IPIs still arrive. Masking at the device would not do: a guest can have its device send a
// message by DMA.

// All in microseconds.
const (
	irqCost         = 4  // 250,000 a second
	irqAssignedCost = 20 // 50,000 a second
	irqBurst        = 10_000
	irqPause        = 200
)

// chargeInterrupt takes an interrupt from c's budget. b is nil if its vector is free.
func (c *CPU) chargeInterrupt(b *irqBinding, now uint64) {
	cost, burst := uint32(irqAssignedCost), irqBurst*ticksPerUs
	if b != nil && !b.assigned {
		cost = irqCost
	}
	c.irqCharged = min(max(c.irqCharged, now)+uint64(cost)*ticksPerUs, now+2*burst)
	if b != nil && c.irqCharged > now+burst/2 {
		b.limited += cost
	}
}

// limitInterrupts holds device interrupts if their budget is spent.
func (c *CPU) limitInterrupts(now uint64) {
	if c.irqCharged <= now+irqBurst*ticksPerUs {
		return
	}
	apicWrite(apicTPR, (deviceEnd-1)&^0xf)
	if c.irqResume == 0 {
		c.irqResume = c.irqCharged - (irqBurst-irqPause)*ticksPerUs
		c.armBy(c.irqResume)
	}
}

// resumeInterrupts ends a pause. It first delivers all pending vectors: the APIC takes the highest, so a
// flood would starve those below it. Their drivers get one interrupt more than was sent.
func (c *CPU) resumeInterrupts(now uint64) {
	for word := uint32(vectorDevice / 32); word*32 < deviceEnd; word++ {
		for pending := apicRead(apicIRR + word*16); pending != 0; pending &= pending - 1 {
			if b := c.binding(word*32 + uint32(bits.TrailingZeros32(pending))); b != nil {
				c.chargeInterrupt(b, now)
				c.deliverInterrupt(b)
			}
		}
	}
	c.irqResume = 0
	apicWrite(apicTPR, 0)
}
