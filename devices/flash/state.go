package flash

import (
	"bytes"

	"ringo/snapshot"
)

var schema = snapshot.Schema{Name: "flash", Version: 1}

// Schema names the saved state.
func (f *Flash) Schema() snapshot.Schema { return schema }

// Save writes the command cycle and the content, which no dirty log covers. Each block is
// without the erased bytes at its end, so that a migration's downtime carries little.
func (f *Flash) Save(e *snapshot.Encoder) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	content, err := f.content()
	if err != nil {
		return err
	}
	e.Uint8("command", f.command)
	e.Bool("shows-status", f.showsStatus)
	e.Uint32("status-at", f.statusAt)
	for ; len(content) > 0; content = content[BlockSize:] {
		n := BlockSize
		for n > 0 && content[n-1] == 0xFF {
			n--
		}
		e.Bytes("block", content[:n])
	}
	return e.Err()
}

// Restore takes back a state.
func (f *Flash) Restore(from snapshot.Schema, d *snapshot.Decoder) error {
	if err := from.Require(schema); err != nil {
		return err
	}
	s := state{command: d.Uint8("command"), showsStatus: d.Bool("shows-status"), statusAt: d.Uint32("status-at")}
	if uint64(s.statusAt) >= f.size {
		d.Refuse("status-at", "%#x is behind the end of the flash", s.statusAt)
	}
	content := bytes.Repeat(erased, int(f.size/BlockSize))
	for at := 0; at < len(content); at += BlockSize {
		copy(content[at:], d.Bytes("block", BlockSize))
	}
	if err := d.Done(); err != nil {
		return err
	}
	if s.showsStatus {
		s.covered, content[s.statusAt] = content[s.statusAt], statusCleared
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.state = s
	f.revision++
	return f.space.WriteROM(content, f.base)
}

// Revision implements snapshot.Tracker.
func (f *Flash) Revision() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.revision
}
