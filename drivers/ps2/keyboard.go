package ps2

import (
	"encoding/binary"
	"fmt"
	"runtime/debug"

	"ringo/drivers/keys"
	"ringo/nucleus"
)

// keyboardIRQ is the ISA interrupt.
const keyboardIRQ = 1

const (
	// maxBytes is more than anybody types between two interrupts.
	maxBytes = 1000
	// maxTyped bounds the keys that nobody has read yet.
	maxTyped = 1024
)

// interrupt is a nucleus.Interrupt.
type interrupt interface {
	Wait() error
	Done()
	Close() error
}

// Keyboard is an open keyboard.
type Keyboard struct {
	controller
	irq     interrupt
	decoder decoder
	again   bool    // the keyboard was asked to repeat a byte
	orders  []uint8 // for the keyboard; it has the first one and has not answered
	refused int     // how often it did not understand that
	keys    chan string
	err     error // why keys is closed
}

// Open finds and starts the machine's keyboard. The error is ErrAbsent if there is none.
func Open() (*Keyboard, error) {
	if lacksController(nucleus.ACPITable("FACP")) {
		return nil, fmt.Errorf("%w: the firmware says that there is no controller", ErrAbsent)
	}
	return open(ports{}, func() (interrupt, error) { return nucleus.ISAInterrupt(keyboardIRQ) })
}

// lacksController says whether the FADT denies an 8042. Tables of ACPI 1.0 say nothing.
func lacksController(fadt []byte) bool {
	const revision, flags, has8042 = 8, 109, 1 << 1
	return len(fadt) >= flags+2 && fadt[revision] >= 3 && binary.LittleEndian.Uint16(fadt[flags:])&has8042 == 0
}

func open(r registers, connect func() (interrupt, error)) (*Keyboard, error) {
	k := &Keyboard{controller: controller{r}, keys: make(chan string, maxTyped)}
	config, err := k.find()
	if err != nil {
		return nil, err
	}
	if k.irq, err = connect(); err != nil {
		return nil, fmt.Errorf("the keyboard: %w", err)
	}
	if err := k.configure(config | configIRQ); err != nil {
		_ = k.irq.Close()
		return nil, fmt.Errorf("the keyboard's controller: %w", err)
	}
	k.decoder = decoder{set2: config&configSet1 == 0, Locks: keys.Locks{Num: true}}
	k.light()
	go k.serve()
	return k, nil
}

// Keys returns what each key types: a character, or the sequence that a terminal in its
// normal mode sends. It is closed when the keyboard has failed.
func (k *Keyboard) Keys() <-chan string { return k.keys }

// Err says why Keys is closed.
func (k *Keyboard) Err() error { return k.err }

// serve handles interrupts until the keyboard fails.
func (k *Keyboard) serve() {
	var err error
	for err == nil {
		err = k.turn()
	}
	k.err = fmt.Errorf("the keyboard: %w", err)
	k.out(commandPort, keyboardOff)
	_ = k.irq.Close() // for who opens it anew
	close(k.keys)
}

// turn handles one interrupt and waits for the next. A panic in it is a failure of the
// keyboard alone.
func (k *Keyboard) turn() (err error) {
	defer func() {
		if v := recover(); v != nil {
			err = fmt.Errorf("failed inside Ringo: %v\n%s", v, debug.Stack())
		}
	}()
	if err := k.poll(); err != nil {
		return err
	}
	k.irq.Done()
	return k.irq.Wait()
}

// poll reads all that is there: the interrupt is an edge, which comes again only then.
func (k *Keyboard) poll() error {
	for range maxBytes {
		status := k.in(commandPort)
		if status == nobody {
			return errSilent
		}
		if status&statusFull == 0 {
			return nil
		}
		b := k.in(dataPort)
		if status&statusMouse == 0 {
			k.receive(b, status&(statusLate|statusParity) != 0)
		}
	}
	return errFull
}

// receive takes a byte. A broken one is asked for once more.
func (k *Keyboard) receive(b uint8, broken bool) {
	switch {
	case broken && !k.again:
		k.again = true
		_ = k.write(dataPort, keyAgain) // without it a key is lost
		return
	case broken:
	case len(k.orders) > 0 && b == keyTaken:
		k.orders, k.refused = k.orders[1:], 0
		k.order()
	case len(k.orders) > 0 && b == keyAgain:
		k.refused++
		if k.refused == maxAgain {
			k.orders, k.refused = nil, 0
		}
		k.order()
	default:
		k.press(b)
	}
	k.again = false
}

// press takes a scan code.
func (k *Keyboard) press(b uint8) {
	locks := k.decoder.Locks
	s := k.decoder.take(b)
	if k.decoder.Locks != locks {
		k.light()
	}
	if s == "" {
		return
	}
	select {
	case k.keys <- s:
	default: // nobody listens
	}
}

// light shows the locks. An order that was not answered is given up.
func (k *Keyboard) light() {
	k.orders, k.refused = []uint8{keyLamps, lamps(k.decoder.Locks)}, 0
	k.order()
}

// order sends the next byte, if there is one.
func (k *Keyboard) order() {
	if len(k.orders) > 0 && k.write(dataPort, k.orders[0]) != nil {
		k.orders = nil
	}
}
