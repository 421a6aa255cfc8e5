package uart

import (
	"errors"
	"fmt"
	"io"
	"runtime/debug"
	"sync"
	"syscall"
	"time"

	"ringo/nucleus"
	"ringo/nucleus/reg"
)

// Registers, relative to the port's base.
const (
	rbr = 0 // receive (read), transmit (write)
	ier = 1
	iir = 2
	lsr = 5
	msr = 6
	scr = 7 // holds what is written; does nothing

	ierReceive  = 1 << 0
	ierTransmit = 1 << 1

	lsrData  = 1 << 0
	lsrEmpty = 1 << 5

	allBits  = 0xff
	iirNone  = 1
	iirMask  = 0x0f
	fifoSize = 16
	// maxCauses is more than a port can show one after the other.
	maxCauses = 1000
	// inputLimit bounds what nobody has read yet, in bytes.
	inputLimit = 64 << 10
)

// ErrAbsent says that no serial port answers.
var ErrAbsent = errors.New("there is no 16550A")

var (
	errNoRest = errors.New("it shows interrupts without end")
)

// registers accesses the registers of one port by number.
type registers interface {
	in(r uint16) uint8
	out(r uint16, v uint8)
}

// interrupt is a nucleus.Interrupt.
type interrupt interface {
	Wait() error
	Done()
	Close() error
}

// ports are registers from an I/O address on.
type ports uint16

func (p ports) in(r uint16) uint8     { return reg.In8(uint16(p) + r) }
func (p ports) out(r uint16, v uint8) { reg.Out8(uint16(p)+r, v) }

// Port is an open serial port. Read waits for input; Write returns when all
// bytes are in the transmitter. After a failure both give an error, for good.
type Port struct {
	registers
	irq  interrupt
	name string

	mu    sync.Mutex
	space *sync.Cond // the transmitter has become empty
	data  *sync.Cond // input has come
	input []byte
	err   error
	// waiting says that a writer waits for the transmitter, and polled that interrupts have stayed
	// away, so that pollUntilInterrupt serves the port.
	waiting, polled bool
	warn            func()
	// writing is held by the one writer whose bytes are going out.
	writing sync.Mutex
}

var _ io.ReadWriter = (*Port)(nil)

// Present says whether a port answers at I/O address base.
func Present(base uint16) bool { return !absent(ports(base)) }

// Open takes over the port at I/O address base with ISA interrupt irq: 0x3f8
// and 4 for COM1. The nucleus has set its speed already. warn is called once if
// the interrupt does not come.
func Open(base uint16, irq int, warn func(string)) (*Port, error) {
	name := fmt.Sprintf("serial port at %#x", base)
	if absent(ports(base)) {
		return nil, fmt.Errorf("%s: %w", name, ErrAbsent)
	}
	i, err := nucleus.ISAInterrupt(irq)
	if errors.Is(err, syscall.ENODEV) {
		return open(name, ports(base), newRounds(), func(string) {}), nil
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return open(name, ports(base), i, warn), nil
}

func open(name string, r registers, i interrupt, warn func(string)) *Port {
	p := &Port{registers: r, irq: i, name: name}
	p.warn = sync.OnceFunc(func() { warn(name + ": its interrupt does not arrive, so it is polled") })
	p.space = sync.NewCond(&p.mu)
	p.data = sync.NewCond(&p.mu)
	go p.serve()
	p.out(ier, ierReceive)
	return p
}

// serve handles the port's interrupts until it fails. Whoever waits for the
// port is told why.
func (p *Port) serve() {
	var err error
	for err == nil {
		err = p.turn()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.err = fmt.Errorf("%s: %w", p.name, err)
	p.data.Broadcast()
	p.space.Broadcast()
	p.out(ier, 0)
	_ = p.irq.Close() // for who opens it anew
}

// turn handles one interrupt and waits for the next. A panic in it is a failure
// of the port alone.
func (p *Port) turn() (err error) {
	defer func() {
		if v := recover(); v != nil {
			err = fmt.Errorf("failed inside Ringo: %v\n%s", v, debug.Stack())
		}
	}()
	if err := p.poll(); err != nil {
		return err
	}
	p.irq.Done()
	err = p.irq.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.polled = false
	return err
}

// poll serves every cause that the port shows. The ISA line is edge-triggered:
// it comes again only after all causes were gone.
func (p *Port) poll() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for causes := 0; causes < maxCauses; {
		switch status := p.in(lsr); {
		case status == allBits && absent(p):
			return ErrAbsent
		case status&lsrData != 0:
			p.receive(p.in(rbr))
		case p.in(iir)&iirNone != 0:
			return nil
		default:
			causes++
			p.in(msr)
			if p.in(lsr)&lsrEmpty != 0 {
				p.out(ier, ierReceive)
				p.space.Broadcast()
			}
		}
	}
	return errNoRest
}

// absent says whether nothing answers at a port. What nobody drives reads as all
// ones on most machines, and so may the status of a port after a break: only the
// scratch register tells.
func absent(r registers) bool {
	for _, some := range []uint8{0x5a, 0xa5} {
		r.out(scr, some)
		if r.in(scr) != some {
			return true
		}
	}
	return false
}

func (p *Port) receive(b byte) {
	if len(p.input) >= inputLimit {
		return
	}
	p.input = append(p.input, b)
	p.data.Broadcast()
}

// Read waits until at least one byte has come.
func (p *Port) Read(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for len(p.input) == 0 && p.err == nil {
		p.data.Wait()
	}
	n := copy(b, p.input)
	p.input = p.input[n:]
	if len(p.input) == 0 {
		p.input = nil
	}
	if n == 0 {
		return 0, p.err
	}
	return n, nil
}

// Write sends b, in pieces of the transmitter's FIFO.
func (p *Port) Write(b []byte) (int, error) {
	p.writing.Lock()
	defer p.writing.Unlock()
	sent := 0
	for sent < len(b) {
		if err := p.waitEmpty(); err != nil {
			return sent, err
		}
		n := min(fifoSize, len(b)-sent)
		for _, ch := range b[sent : sent+n] {
			p.out(rbr, ch)
		}
		sent += n
	}
	return sent, nil
}

// waitEmpty waits for the transmitter's interrupt unless it is empty already.
func (p *Port) waitEmpty() error {
	if p.in(lsr)&lsrEmpty != 0 {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.in(lsr)&lsrEmpty == 0 && p.err == nil {
		p.out(ier, ierReceive|ierTransmit)
		overdue := time.AfterFunc(interruptLimit, p.checkInterrupt)
		p.waiting = true
		p.space.Wait()
		p.waiting = false
		overdue.Stop()
	}
	return p.err
}
