package stub

import "unsafe"

// Patch writes code at an address of the program's text.
type Patch func(addr uintptr, code []byte) error

// Edit gives edit the text from start to end, and a function that patches it at an offset. A nil
// Patch edits nothing.
func (p Patch) Edit(start, end uintptr, edit func(text []byte, patch func(at int, code []byte) error) error) error {
	if p == nil {
		return nil
	}
	text := unsafe.Slice(*(**byte)(unsafe.Pointer(&start)), end-start)
	return edit(text, func(at int, code []byte) error { return p(start+uintptr(at), code) })
}
