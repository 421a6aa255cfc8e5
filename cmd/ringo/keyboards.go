package main

import (
	"errors"
	"sync"
	"time"

	"ringo/drivers/ps2"
	"ringo/node/log"
)

// maxTyped limits the unread keys.
const maxTyped = 1024

// keyboards merges the input of all keyboards, including hot-plugged ones.
type keyboards struct {
	typed chan string
	once  sync.Once
	some  chan struct{} // closed when there is a keyboard, or was
}

func newKeyboards() *keyboards {
	return &keyboards{typed: make(chan string, maxTyped), some: make(chan struct{})}
}

// findKeyboards adds the PS/2 keyboard to the USB keyboards. The firmware may
// make USB keyboards pose as PS/2 keyboards, but that ended when findHardware
// took over the controllers.
func findKeyboards(log *log.Log, machine *hardware) *keyboards {
	k := machine.keyboards
	b, err := ps2.Open()
	if err == nil {
		machine.plugged.note("PS/2", "keyboard")
		k.add()
		go k.servePS2(log, b)
		return k
	}
	machine.plugged.note("PS/2", err.Error())
	if !errors.Is(err, ps2.ErrAbsent) {
		log.Warnf("a PS/2 keyboard cannot be used: %v", err)
	}
	return k
}

// add records that a keyboard exists.
func (k *keyboards) add() { k.once.Do(func() { close(k.some) }) }

// press queues the bytes of a key.
func (k *keyboards) press(s string) {
	select {
	case k.typed <- s:
	default: // the queue is full
	}
}

// servePS2 forwards the input of a PS/2 keyboard, and reopens it after a failure.
func (k *keyboards) servePS2(log *log.Log, b *ps2.Keyboard) {
	defer log.Recover("the PS/2 keyboard")
	for wait := time.Second; ; wait = min(2*wait, time.Minute) {
		for s := range b.Keys() {
			k.press(s)
		}
		log.Warnf("%v; it is opened anew in %s", b.Err(), wait)
		time.Sleep(wait)
		var err error
		if b, err = ps2.Open(); err != nil {
			log.Warnf("the PS/2 keyboard is given up: %v", err)
			return
		}
	}
}
