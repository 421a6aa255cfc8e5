package xhci

import (
	"fmt"
	"sync/atomic"

	"ringo/drivers/dma"
	"ringo/drivers/usb"
)

// A device's memory.
const (
	controlAt = 2048 // its context is before
	listenAt  = controlAt + 1024
	reportsAt = listenAt + 512
	dataAt    = pageSize
	bulkInAt  = dataAt + pageSize
	bulkOutAt = bulkInAt + 1024
	linkSize  = bulkOutAt + 1024
	// spares are enough for a keyboard behind some hubs.
	spares = 6
)

// link is a device with its slot.
type link struct {
	*Controller
	gone  <-chan struct{}
	slot  uint8
	speed usb.Speed
	root  int    // the controller's port that leads to it
	route uint32 // the ports of hubs on the way, 4 bits each
	depth int
	// translator is the slot and the port of the hub that speaks with it at its speed, and
	// with the controller at a higher one.
	translator uint32

	block   dma.Block
	spared  bool            // the block is a spare one
	context []atomic.Uint32 // the controller's device context, which begins with the slot context
	using   usb.Turn        // of control
	control endpoint
	listen  atomic.Pointer[endpoint]
	bulk    atomic.Pointer[bulk]
	raw     atomic.Pointer[raw]
}

// Words of contexts.
const (
	slotSpeed   = 20
	slotHub     = 1 << 26
	slotEntries = 27
	slotRoot    = 16 // in the second word
	slotPorts   = 24
	slotThink   = 16 // in the third

	endpointErrors   = 3 << 1 // attempts
	endpointKind     = 3
	endpointPacket   = 16
	endpointInterval = 16
	endpointBurst    = 8
	kindBulkOut      = 2
	kindInterruptOut = 3
	kindControl      = 4
	kindIn           = 4 // added to a kind for OUT
	kindListen       = 7
)

// Attach implements usb.Controller.
func (c *Controller) Attach(at usb.Place, gone <-chan struct{}) (usb.Link, error) {
	l := &link{Controller: c, using: usb.NewTurn(), gone: gone, speed: at.Speed, root: at.Port}
	if hub, ok := at.Hub.(*link); ok {
		l.root, l.route, l.depth = hub.root, hub.route|uint32(at.Port)<<(4*hub.depth), hub.depth+1
		l.translator = hub.translator
		if hub.speed == usb.High && at.Speed < usb.High {
			l.translator = uint32(hub.slot) | uint32(at.Port)<<8
		}
	}
	if err := l.enable(); err != nil {
		return nil, err
	}
	if err := l.assign(); err != nil {
		l.Close()
		return nil, err
	}
	return l, nil
}

// enable takes a slot and gives it memory.
func (l *link) enable() error {
	l.Controller.using.Lock()
	defer l.Controller.using.Unlock()
	slot, err := l.command(trb{control: trbEnableSlot}, 0)
	if err != nil {
		return err
	}
	if slot == 0 || int(slot) > l.slots || l.links[slot].Load() != nil {
		l.fail(fmt.Errorf("the controller gives a device slot %d", slot))
		return usb.ErrGone
	}
	l.slot = slot
	l.block, err = l.device.DMA().Alloc(linkSize, reach)
	if n := len(l.spare) - 1; err != nil && n >= 0 {
		l.block = l.spare[n]
		l.spare = l.spare[:n]
		l.spared = true
		err = nil
		clear(l.block.Bytes)
	}
	if err != nil {
		_, _ = l.command(trb{control: trbDisableSlot}, slot)
		return err
	}
	l.context = dma.View[atomic.Uint32](l.block.Bytes[:controlAt])
	l.control = newEndpoint(1, l.block, controlAt, listenAt)
	l.links[slot].Store(l)
	l.table[slot].Store(l.block.Addr)
	return nil
}

// assign has the controller give the device an address.
func (l *link) assign() error {
	packet := 8 // every device of full or low speed takes that
	switch {
	case l.speed == usb.High:
		packet = 64
	case l.speed >= usb.Super:
		packet = 512
	}
	return l.configure(trbAddressDevice, 1<<0|1<<1, func(in input) {
		l.describe(in.context(0), 1)
		l.control.describe(in.context(1), kindControl, packet, 0)
	})
}

// describe fills in the slot's context, for so many endpoints.
func (l *link) describe(w []atomic.Uint32, endpoints int) {
	w[0].Store(l.route | uint32(l.speed)<<slotSpeed | uint32(endpoints)<<slotEntries)
	w[1].Store(uint32(l.root) << slotRoot)
	w[2].Store(l.translator)
}

// input is what a command is to change, by contexts.
type input struct {
	words []atomic.Uint32
	size  int // words of a context
}

// context returns the slot context for i = 0, and otherwise an endpoint's context.
func (in input) context(i int) []atomic.Uint32 { return in.words[(i+1)*in.size:][:in.size] }

// configure has the controller take over the contexts that which names.
func (l *link) configure(command, which uint32, fill func(in input)) error {
	l.Controller.using.Lock()
	defer l.Controller.using.Unlock()
	clear(l.input)
	in := input{dma.View[atomic.Uint32](l.input), l.Controller.context / 4}
	in.words[1].Store(which)
	fill(in)
	_, err := l.command(trb{parameter: l.inputs, control: command}, l.slot)
	return err
}

// SetPacketSize implements usb.Link.
func (l *link) SetPacketSize(n int) error {
	return l.configure(trbEvaluate, 1<<1, func(in input) {
		l.control.describe(in.context(1), kindControl, n, 0)
	})
}

// BecomeHub implements usb.Link.
func (l *link) BecomeHub(ports, think int) error {
	return l.configure(trbConfigure, 1<<0, func(in input) {
		w := in.context(0)
		l.describe(w, l.endpoints())
		w[0].Or(slotHub)
		w[1].Or(uint32(ports) << slotPorts)
		if l.speed == usb.High {
			w[2].Or(uint32(think) << slotThink)
		}
	})
}

// endpoints is the highest number in use.
func (l *link) endpoints() int {
	if e := l.listen.Load(); e != nil {
		return e.id
	}
	if b := l.bulk.Load(); b != nil {
		return max(b.in.id, b.out.id)
	}
	return l.control.id
}

// endpoint finds one by its number.
func (l *link) endpoint(id int) *endpoint {
	if id == l.control.id {
		return &l.control
	}
	if e := l.listen.Load(); e != nil && e.id == id {
		return e
	}
	if b := l.bulk.Load(); b != nil && (b.in.id == id || b.out.id == id) {
		return &b.direction(b.in.id == id).endpoint
	}
	if r := l.raw.Load(); r != nil {
		if e := r.all[id].Load(); e != nil {
			return &e.endpoint
		}
	}
	return nil
}

// clearTranslator has the hub that translates for a device forget a request without an end.
// It has room for few.
func (l *link) clearTranslator() {
	const clearBuffer, toPort, in = 8, usb.Class | 3, 1 << 15
	hub := l.links[l.translator&0xff].Load()
	if hub == nil {
		return
	}
	address := uint16(l.context[3].Load()&0x7f) << 4
	for _, value := range [...]uint16{address, address | in} {
		_, _ = hub.Control(usb.Request{Type: toPort, Code: clearBuffer, Value: value, Index: 1}, nil)
	}
}

// Close implements usb.Link. A controller that does not forget the device keeps its memory
// until the end.
func (l *link) Close() {
	l.Controller.using.Lock()
	defer l.Controller.using.Unlock()
	var own []dma.Block
	if !l.spared {
		own = append(own, l.block)
	}
	if b := l.bulk.Load(); b != nil {
		own = append(own, b.buffer)
	}
	if r := l.raw.Load(); r != nil {
		own = append(own, r.memory()...)
	}
	if _, err := l.command(trb{control: trbDisableSlot}, l.slot); err != nil {
		l.blocks = append(l.blocks, own...)
		return
	}
	l.table[l.slot].Store(0)
	l.links[l.slot].Store(nil)
	if l.spared {
		l.spare = append(l.spare, l.block)
	}
	for _, b := range own {
		l.device.DMA().Free(b)
	}
}
