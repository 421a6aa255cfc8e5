package tpm

import (
	"bytes"

	"ringo/snapshot"
)

var schema = snapshot.Schema{Name: "tpm", Version: 1}

// maxState bounds each part of a State before the engine checks it.
const maxState = 64 << 10

// Schema names the saved state.
func (d *Device) Schema() snapshot.Schema { return schema }

// Save writes the interface and the TPM, with its seeds.
func (d *Device) Save(e *snapshot.Encoder) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	e.Bool("assigned", d.crb.assigned)
	e.Bool("ready", d.crb.ready)
	e.Bool("cancel", d.crb.cancel)
	e.Uint8("phase", uint8(d.phase))
	e.Bytes("buffer", trimZeros(d.crb.buffer[:]))
	e.Bytes("presence", trimZeros(d.presence[:]))
	e.Bytes("nv", d.state.NV)
	e.Bytes("ram", d.state.RAM)
	return e.Err()
}

// Restore takes back what Save wrote.
func (d *Device) Restore(from snapshot.Schema, dec *snapshot.Decoder) error {
	if err := from.Require(schema); err != nil {
		return err
	}
	c := crb{assigned: dec.Bool("assigned"), ready: dec.Bool("ready"), cancel: dec.Bool("cancel")}
	phase := phase(dec.Uint8("phase"))
	if phase > storing {
		dec.Refuse("phase", "%d is not known", phase)
	}
	var presence [PresenceSize]byte
	copy(c.buffer[:], dec.Bytes("buffer", bufferSize))
	copy(presence[:], dec.Bytes("presence", PresenceSize))
	part := func(name string) []byte { return append([]byte(nil), dec.Bytes(name, maxState)...) }
	s := State{NV: part("nv"), RAM: part("ram")}
	if err := d.cfg.Engine.Check(s); err != nil {
		dec.Refuse("ram", "%v", err)
	}
	if err := dec.Done(); err != nil {
		return err
	}
	d.abandon()
	d.mu.Lock()
	defer d.mu.Unlock()
	d.crb = c
	d.presence = presence
	d.state = s
	d.phase = phase
	d.unstored = true
	d.repaid = 0
	return nil
}

// trimZeros cuts off trailing zeros. It compares 128 bytes at a time, since it runs at each checkpoint.
func trimZeros(p []byte) []byte {
	var zeros [128]byte
	for bytes.HasSuffix(p, zeros[:]) {
		p = p[:len(p)-len(zeros)]
	}
	return bytes.TrimRight(p, "\x00")
}
