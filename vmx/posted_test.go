package vmx

import (
	"math/bits"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/nucleus"
	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/x86"
	"ringo/x86/posted"
	"ringo/x86/vmcs"
)

// postedRig is a vCPU whose processor takes posted interrupts, on a CPU whose
// local APIC has two interrupts for it.
type postedRig struct {
	*rig
	notified bool // the notification vector
	kicked   bool // the vector of a kick
	wakes    int  // senders that have not told the vCPU yet

	inside, halted bool
	posts          bool      // the control, as the VMCS has it
	exits          [4]uint64 // the EOI-exit bitmap, likewise
	asked, given   [256]bool
}

func newPosted(t testing.TB) *postedRig {
	p := &postedRig{rig: newRig(t)}
	p.long(t, 0x1000)
	p.enableAPIC()
	apic.WriteBase(&p.c.area, x86.APICBaseDefault|x86.APICBaseEnable|x86.APICBaseX2APIC|x86.APICBaseBSP, 0)
	p.c.regs[regRFLAGS] = flagsIF
	p.c.features |= featurePosted
	p.c.target = posted.TargetOf(0xF9, 3, true)
	p.c.busy = 1
	swap(t, &kickGuest, func(*nucleus.Guest) {
		p.kicked = !p.halted // else the nucleus wakes it, and sends nothing
		p.halted = false
	})
	swap(t, &notifyPosted, func(d *posted.Descriptor) bool {
		_, notice := d.Notify()
		p.notified = p.notified || notice == posted.NoticeSend
		return notice != posted.NoticeWake
	})
	return p
}

// send is a sender up to the point where it tells the vCPU, which tell does.
func (p *postedRig) send(vector uint8, level bool) {
	p.asked[vector] = true
	apic.Deliver(p.vm.Area(), apic.Message{Vector: vector, Level: level}, func(*vcpu.Area) { p.wakes++ })
}

func (p *postedRig) tell() {
	p.wakes--
	if p.wakes >= 0 {
		p.v.Notify()
		return
	}
	p.wakes = 0
}

// enter is the loop up to the entry.
func (p *postedRig) enter() {
	c := p.c
	if p.inside || p.halted {
		return
	}
	c.guest.Seen()
	p.kicked = false
	if !c.quiet() {
		if _, stop := c.prepare(); stop {
			p.leave()
			p.halted = !c.guest.Seen()
			return
		}
	}
	c.tscOffset = c.area.TSCOffset
	if c.apicMode != c.modeIn { // writeAPIC
		c.modeIn = c.apicMode
		p.posts = c.switchPosted()&vmcs.PinPostedInterrupts != 0
	}
	if c.statusDue&statusTriggers != 0 {
		for i := range p.exits {
			p.exits[i] = c.levelTriggered(uint32(i))
		}
	}
	c.statusDue, p.inside = 0, true
}

// exit is an exit, after which the loop goes on.
func (p *postedRig) exit() {
	if p.inside {
		p.inside = false
		p.left(vmcs.ExitReasonCPUID, 0)
	}
}

// interrupts is the host taking its own.
func (p *postedRig) interrupts() {
	p.notified, p.kicked = false, false
	if p.c.live&livePosting != 0 {
		apic.Reclaim(&p.c.area)
	}
}

// leave ends the turn.
func (p *postedRig) leave() {
	p.exit()
	if p.c.live&livePosting != 0 {
		p.c.endPosted()
	}
}

// process is posted-interrupt processing, and what the guest takes and ends then.
func (p *postedRig) process(t require.TestingT) {
	a := &p.c.area
	if p.inside && p.posts && p.notified {
		p.notified = false
		a.Descriptor.Clear()
		for i := range uint32(8) {
			w := a.Descriptor.Take(i)
			require.Zero(t, w&0xAAAAAAAA, "a level-triggered vector without the loop")
			*a.APIC.Reg(vcpu.APICIRR + i) |= w
		}
	}
	for i := uint32(0); p.inside && i < 8; i++ {
		irr := a.APIC.Reg(vcpu.APICIRR + i)
		for ; *irr != 0; *irr &= *irr - 1 {
			v := 32*i + uint32(bits.TrailingZeros32(*irr))
			p.given[v] = true
			require.Equal(t, v&1, uint32(p.exits[v/64]>>(v%64)&1), "the end of vector %d is an exit if it is level-triggered", v)
		}
	}
}

// act is one thing that happens.
func (p *postedRig) act(t require.TestingT, what int, vector uint8) {
	switch what {
	case 0, 1:
		p.send(max(vector, 16), vector&1 != 0)
	case 2, 3:
		p.tell()
	case 4, 5:
		p.enter()
	case 6:
		p.process(t)
	case 7:
		p.exit()
	case 8: // an interrupt of the host causes an exit
		p.exit()
		p.interrupts()
	case 9: // the end of the turn, after which the CPU takes interrupts
		p.leave()
		p.interrupts()
	case 10:
		if p.inside {
			p.exit()
			p.exitTo(vmcs.ExitReasonHLT, 1)
		}
	case 11: // the guest changes who serves its APIC
		p.exit()
		if !p.halted {
			apic.Write(&p.c.area, vcpu.APICSVR, uint64(vector&1)<<8|0xFF, 0)
			apic.Write(&p.c.area, vcpu.APICSVR, 0x1FF, 0)
			p.c.busy = 1
		}
	}
	if p.inside && (p.kicked || p.notified && !p.posts) {
		p.exit()
		p.interrupts()
	}
}

// TestPostedProperty: whatever happens between the steps of senders, loop and
// processor, no interrupt is left behind by a guest that stays inside or halts,
// and none is taken whose end would not be an exit though it is level-triggered.
func TestPostedProperty(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		p := newPosted(t)
		steps := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) [2]int {
			return [2]int{rapid.IntRange(0, 11).Draw(t, "what"), rapid.IntRange(16, 40).Draw(t, "vector")}
		}), 0, 60).Draw(rt, "steps")
		for _, s := range steps {
			p.act(rt, s[0], uint8(s[1]))
		}
		for p.wakes > 0 {
			p.act(rt, 2, 0)
		}
		for range 4 {
			p.act(rt, 4, 0)
			p.act(rt, 6, 0)
		}
		require.True(rt, p.inside || p.halted)
		require.Equal(rt, p.asked, p.given)
	})
}

// TestPosted: while the vCPU has its turn, an interrupt of another CPU needs no
// exit and no look of the loop; at the end of the turn it does.
func TestPosted(t *testing.T) {
	p := newPosted(t)
	c := p.c
	require.False(t, c.area.Descriptor.Open(), "no turn has begun")
	p.enter()
	require.True(t, c.area.Descriptor.Open())
	require.True(t, p.posts)
	p.send(0x42, false)
	p.tell()
	require.True(t, p.notified)
	require.False(t, p.kicked)
	p.process(t)
	require.True(t, p.given[0x42])
	p.exit()
	require.True(t, c.quiet())

	p.v.Kick()
	require.True(t, p.kicked, "a kick is an exit whatever it is for")
	p.interrupts()
	p.enter()
	p.send(0x44, false)
	p.tell()
	p.exit() // before the notification
	p.leave()
	require.False(t, c.area.Descriptor.Open())
	require.True(t, c.guest.Seen(), "it must not be taken for halted")
	require.False(t, c.quiet())
	p.send(0x46, false)
	p.tell()
	require.True(t, p.kicked)

	p.enter()
	p.leave()
	p.enter()
	require.True(t, c.area.Descriptor.Open(), "each turn opens it, whatever else there is to do")
}

// TestPostedBesideLoop: the descriptor is closed while the loop serves the APIC.
func TestPostedBesideLoop(t *testing.T) {
	p := newPosted(t)
	p.enter()
	p.exit()
	apic.Write(&p.c.area, vcpu.APICSVR, 0xFF, 0)
	p.c.busy = 1
	p.enter()
	require.False(t, p.posts)
	require.False(t, p.c.area.Descriptor.Open())
	require.Zero(t, p.c.live&livePosting)
}
