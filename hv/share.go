package hv

import (
	"cmp"
	"context"

	"ringo/vcpu"
)

func (c CPUs) share() vcpu.Share {
	return vcpu.Share{Weight: c.Weight, CapPercent: c.CapPercent*c.Count + c.CapRemainder, ReservePercent: c.ReservePercent, VCPUs: c.Count}
}

// throttled returns percent of the CPU time that s allows. It leaves each vCPU 1 % of a CPU, if s does.
func throttled(s vcpu.Share, percent uint32) vcpu.Share {
	whole := 100 * s.VCPUs
	full := min(cmp.Or(s.CapPercent, whole), whole)
	s.CapPercent = max((full*percent+50)/100, min(full, s.VCPUs))
	return s
}

// setShare is the only function that changes a board's share. It applies to the devices immediately,
// and to a vCPU after applyShare or its next kick.
func (b *board) setShare(s vcpu.Share) {
	b.share.Store(&s)
	b.meter.SetCap(s.CapPercent)
}

// applyShare applies the share to all vCPUs. None of them may be running.
func (b *board) applyShare() {
	for _, c := range b.cpus {
		c.followShare()
	}
}

// followShare tells the backend of a changed share, outside Run.
func (c *cpu) followShare() {
	s := c.board.share.Load()
	if s != c.share {
		c.pay() // under the old cap
		c.share = s
		c.v.SetShare(c.pinned(*s))
	}
}

// pinned adds the vCPU's pin to its VM's share. Whoever changes the pins sets the share afterwards.
func (c *cpu) pinned(s vcpu.Share) vcpu.Share {
	if pins := c.board.vm.cpus().Pins; int(c.id) < len(pins) {
		s.Pin = uint32(pins[c.id]) + 1
	}
	return s
}

// changeShare briefly pauses a powered-on board to change its share. If the pause fails, the vCPUs
// have been kicked and apply the share themselves. The caller holds the operation lock.
func (b *board) changeShare(s vcpu.Share) error {
	if s == *b.share.Load() {
		return nil
	}
	b.setShare(s)
	if b.vm.State() != StateRunning {
		b.applyShare()
		return nil
	}
	if err := b.vm.pause(context.Background()); err != nil {
		return err
	}
	b.applyShare()
	return b.resume()
}
