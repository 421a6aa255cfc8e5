package ps2

import "ringo/snapshot"

// Commands of the mouse.
const (
	cmdScaleOne      = 0xE6
	cmdScaleTwo      = 0xE7
	cmdSetResolution = 0xE8
	cmdStatus        = 0xE9
	cmdStream        = 0xEA
	cmdReadData      = 0xEB
	cmdLeaveWrap     = 0xEC
	cmdWrap          = 0xEE
	cmdRemote        = 0xF0
)

// wheelKnock is the sequence of sample rates that turns the wheel on, which the ID then shows.
const (
	wheelKnock = 200<<16 | 100<<8 | 80
	wheelID    = 3
)

// maxMotions is how many changes of the buttons wait at most.
const maxMotions = 16

// motion is what has happened while the buttons were in one state. y grows upwards, and the
// wheel towards the user.
type motion struct {
	buttons     uint8
	x, y, wheel int32
}

// Mouse has three buttons and a wheel. Resolution, rate and scaling are kept and have no effect.
type Mouse struct {
	line
	id, resolution       uint8
	rates                uint32 // the last three that were set
	remote, wrap, scaled bool
	buttons              uint8 // as last reported
	motions              []motion
}

// Reset is the state after power-on and the self-test.
func (m *Mouse) Reset() { *m = Mouse{resolution: 2, rates: 100} }

// Move queues input. dy grows downwards and the wheel away from the user, as on a screen. buttons
// has 1 for the left one, 2 for the right and 4 for the middle.
func (m *Mouse) Move(dx, dy, wheel int, buttons uint8) {
	if !m.enabled && !m.remote {
		return
	}
	buttons &= 7
	if n := len(m.motions); n == 0 || m.motions[n-1].buttons != buttons && n < maxMotions {
		m.motions = append(m.motions, motion{})
	}
	const limit = 1 << 14
	add := func(sum *int32, d int) { *sum = int32(clamp(int(*sum)+clamp(d, limit), limit)) }
	last := &m.motions[len(m.motions)-1]
	last.buttons = buttons
	add(&last.x, dx)
	add(&last.y, -dy)
	add(&last.wheel, -wheel)
}

func clamp(v, limit int) int { return max(min(v, limit), -limit) }

// Waiting reports whether Report has something to do.
func (m *Mouse) Waiting() bool { return len(m.motions) > 0 && m.enabled && !m.remote && !m.wrap }

// Report begins to send the next packet.
func (m *Mouse) Report() { m.out = m.packet() }

// packet takes as much of the oldest motion as fits.
func (m *Mouse) packet() []byte {
	const always, xSign, ySign = 1 << 3, 1 << 4, 1 << 5
	var x, y, wheel int
	if len(m.motions) > 0 {
		first := &m.motions[0]
		x, y, wheel = clamp(int(first.x), 127), clamp(int(first.y), 127), clamp(int(first.wheel), 7)
		m.buttons = first.buttons
		if *first = (motion{m.buttons, first.x - int32(x), first.y - int32(y), first.wheel - int32(wheel)}); *first == (motion{buttons: m.buttons}) {
			m.motions = m.motions[1:]
		}
	}
	p := []byte{always | m.buttons | choose(x < 0, xSign, 0) | choose(y < 0, ySign, 0), uint8(x), uint8(y)}
	if m.id == wheelID {
		p = append(p, uint8(wheel))
	}
	return p
}

// Write takes a byte from the controller.
func (m *Mouse) Write(v uint8) {
	command := m.command
	m.command = 0
	m.reply(replyAck)
	switch {
	case v == cmdReset:
		m.Reset()
		m.reply(replyAck, replyPassed, m.id)
	case m.wrap:
		if m.wrap = v != cmdLeaveWrap; m.wrap {
			m.reply(v)
		}
	case command == cmdSetResolution:
		m.resolution = v & 3
	case command == cmdSetRate:
		if m.rates = (m.rates<<8 | uint32(v)) & 0xFF_FFFF; m.rates == wheelKnock {
			m.id = wheelID
		}
	default:
		m.execute(v)
	}
}

func (m *Mouse) execute(v uint8) {
	switch v {
	case cmdScaleOne, cmdScaleTwo:
		m.scaled = v == cmdScaleTwo
	case cmdSetResolution, cmdSetRate:
		m.command = v
	case cmdStatus:
		status := choose(m.remote, 1<<6, 0) | choose(m.enabled, 1<<5, 0) | choose(m.scaled, 1<<4, 0) | m.buttons&1<<2 | m.buttons>>1
		m.reply(replyAck, status, m.resolution, uint8(m.rates))
	case cmdStream, cmdRemote:
		m.remote = v == cmdRemote
	case cmdReadData:
		m.reply(append([]byte{replyAck}, m.packet()...)...)
	case cmdWrap, cmdLeaveWrap:
		m.wrap = v == cmdWrap
	case cmdIdentify:
		m.reply(replyAck, m.id)
	case cmdEnable, cmdDisable:
		m.enabled, m.motions = v == cmdEnable, nil
	case cmdDefaults:
		id := m.id
		m.Reset()
		m.id = id
		m.reply(replyAck)
	case cmdResend:
		m.reply(m.last)
	default:
		m.reply(replyResend)
	}
}

// Save writes the state. Of the input that waits, only the buttons' last state is kept.
func (m *Mouse) Save(e *snapshot.Encoder) {
	m.line.save(e)
	e.Uint8("id", m.id)
	e.Uint8("resolution", m.resolution)
	e.Uint32("rates", m.rates)
	e.Bool("remote", m.remote)
	e.Bool("wrap", m.wrap)
	e.Bool("scaled", m.scaled)
	e.Uint8("buttons", m.buttons)
	next := m.buttons
	if n := len(m.motions); n > 0 {
		next = m.motions[n-1].buttons
	}
	e.Uint8("next-buttons", next)
}

// LoadMouse reads what Save wrote.
func LoadMouse(d *snapshot.Decoder) Mouse {
	m := Mouse{
		line: loadLine(d), id: d.Uint8("id"), resolution: d.Uint8("resolution"), rates: d.Uint32("rates"),
		remote: d.Bool("remote"), wrap: d.Bool("wrap"), scaled: d.Bool("scaled"), buttons: d.Uint8("buttons") & 7,
	}
	if next := d.Uint8("next-buttons") & 7; next != m.buttons {
		m.motions = []motion{{buttons: next}}
	}
	return m
}
