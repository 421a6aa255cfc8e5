package e1000e

import "ringo/snapshot"

var schema = snapshot.Schema{Name: "e1000e", Version: 1}

// state is what is saved. Any values are safe.
type state struct {
	regs      registers
	phy       phy
	context   offloadContext
	ioAddress uint32
	plugged   bool // the link as the driver was told last
	halted    bool // by an address that is not RAM
}

// Schema names the saved state.
func (n *NIC) Schema() snapshot.Schema { return schema }

// Save writes the state. Frames in the backlog are lost.
func (n *NIC) Save(e *snapshot.Encoder) error {
	n.turn.Lock()
	defer n.turn.Unlock()
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, b := range blocks {
		e.Uint32s("registers", n.regs[b.start/4:b.end/4])
	}
	var words []byte
	for _, v := range n.phy {
		words = le.AppendUint16(words, v)
	}
	e.Bytes("phy", words)
	e.Uint32("context-ip", n.context.ip)
	e.Uint32("context-transport", n.context.transport)
	e.Uint16("context-mss", n.context.mss)
	e.Uint32("io-address", n.ioAddress)
	e.Bool("plugged", n.plugged)
	e.Bool("halted", n.halted)
	return e.Err()
}

// Restore takes back a state.
func (n *NIC) Restore(from snapshot.Schema, d *snapshot.Decoder) error {
	if err := from.Require(schema); err != nil {
		return err
	}
	s := new(state)
	for _, b := range blocks {
		d.Uint32s("registers", s.regs[b.start/4:b.end/4])
	}
	words := d.Bytes("phy", 2*len(s.phy))
	if d.Err() == nil && len(words) != 2*len(s.phy) {
		d.Refuse("phy", "%d bytes, want %d", len(words), 2*len(s.phy))
	}
	for i := range len(words) / 2 {
		s.phy[i] = le.Uint16(words[2*i:])
	}
	s.context = offloadContext{d.Uint32("context-ip"), d.Uint32("context-transport"), d.Uint16("context-mss")}
	s.ioAddress, s.plugged, s.halted = d.Uint32("io-address"), d.Bool("plugged"), d.Bool("halted")
	if err := d.Done(); err != nil {
		return err
	}
	n.turn.Lock()
	defer n.turn.Unlock()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.state, n.rx.causes = *s, 0
	n.rx.backlog.Drop()
	n.intx.Force(n.pending() != 0)
	return nil
}
