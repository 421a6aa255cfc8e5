package screen

import (
	"ringo/devices/vga"
	"ringo/frontend/rfb"
	"ringo/hv"
)

// Source gives the screen of a VM's current run.
type Source func() (hv.Screen, error)

// Viewer is an rfb.Screen that shows each run of a VM, and black between them.
type Viewer struct {
	source  Source
	display *vga.VGA // nil while there is none
	watcher *vga.Watcher
	off     black
}

// NewViewer makes a Viewer, which costs the VM nothing before its first Poll.
func NewViewer(source Source) *Viewer {
	v := &Viewer{source: source}
	v.off.width, v.off.height = new(vga.Frame).Size()
	return v
}

// Poll implements rfb.Screen.
func (v *Viewer) Poll() rfb.Frame {
	v.off.changed = v.display != nil
	if s, _ := v.source(); s.Display != v.display { // nil after an error
		v.Close()
		if s.Display != nil {
			if w, err := s.Display.Watch(); err == nil {
				v.display, v.watcher = s.Display, w
			}
		}
	}
	if v.display == nil {
		return v.off
	}
	f, err := v.watcher.Poll()
	if err != nil { // the VM has just stopped
		v.Close()
		return v.off
	}
	v.off.width, v.off.height = f.Size()
	return f
}

// Close stops watching.
func (v *Viewer) Close() {
	if v.display != nil {
		_ = v.watcher.Close() // it fails only for a log that does not run
		v.display, v.watcher = nil, nil
	}
}

// black is the screen of a VM that is off.
type black struct {
	width, height int
	changed       bool
}

func (b black) Size() (width, height int) { return b.width, b.height }
func (b black) Changed(int) bool          { return b.changed }
func (b black) Read(dst []byte, _, _ int) { clear(dst) }

// Key implements rfb.Input. A VM that does not run only gets releases, so that what was typed
// during a pause does not act later.
func (source Source) Key(code uint16, down bool) {
	if s, err := source(); err == nil && (s.Running || !down) {
		s.Input.Key(code, down)
	}
}

// Pointer implements rfb.Input, in the same way.
func (source Source) Pointer(x, y, width, height int, buttons uint8, wheel int) {
	if s, err := source(); err == nil && (s.Running || buttons == 0 && wheel == 0) {
		s.Input.Pointer(x, y, width, height, buttons, wheel)
	}
}
