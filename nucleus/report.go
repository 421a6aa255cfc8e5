package nucleus

import (
	"sync/atomic"
	"unsafe"
)

// The last report on the screen, for machines whose serial port nobody reads. A driver
// prepares the screen; the nucleus then writes without anybody's help.

// ReportScreen is a screen that is ready for characters. All addresses stay mapped.
type ReportScreen struct {
	Cells  unsafe.Pointer // the cells of a VGA's text mode, or nil and then:
	Pixels unsafe.Pointer // pixels of 32 bits
	Line   uintptr        // bytes from one line of pixels to the next
	Scale  uintptr        // each dot of a character is so many pixels wide and high

	Columns, Rows uintptr
}

const (
	reportCell  = 0x4f00 // white on red
	reportPaper = 0x00a00000
	reportInk   = 0x00ffffff
	startCell   = 0x0700 // grey on black
)

// last has the data for the report.
var last struct {
	screen      atomic.Pointer[ReportScreen]
	column, row uintptr

	// text is what the runtime has printed from the beginning of a panic on.
	text [4096]byte
	n    uintptr
}

// UseForReport has the last report shown on a screen, too.
func UseForReport(s *ReportScreen) { last.screen.Store(s) }

// keepPanic notes what the runtime prints when it ends the program, which is before the
// nucleus knows of it.
func keepPanic(p, n uintptr) {
	if last.n == 0 && !beginsPanic(p, n) {
		return
	}
	for i := uintptr(0); i < n && last.n < uintptr(len(last.text)); i++ {
		last.text[last.n&(uintptr(len(last.text))-1)] = load8(p + i)
		last.n++
	}
}

func beginsPanic(p, n uintptr) bool {
	text := unsafe.String((*byte)(unsafe.Pointer(p)), int(n))
	return hasPrefix(text, "panic: ") || hasPrefix(text, "fatal error: ")
}

// showPanic begins the report on the screen with what led to it.
func showPanic() {
	for i := uintptr(0); i < last.n; i++ {
		reportByte(last.text[i&(uintptr(len(last.text))-1)])
	}
}

// reportByte puts a character on the screen. What does not fit is left out: the beginning
// of a report says most.
func reportByte(ch byte) {
	s := last.screen.Load()
	if s == nil {
		s = &early
	}
	if ch != '\n' && (ch < ' ' || ch > '~') {
		return
	}
	if last.column == s.Columns && ch != '\n' {
		last.column, last.row = 0, last.row+1
	}
	if last.row >= s.Rows {
		return
	}
	if ch != '\n' {
		s.put(ch)
		return
	}
	for last.column < s.Columns {
		s.put(' ')
	}
	last.column, last.row = 0, last.row+1
}

// put draws a character where the last one ended.
func (s *ReportScreen) put(ch byte) {
	column := last.column
	last.column++
	cell, paper := uint16(startCell), uint32(0)
	if dying.Load() != 0 {
		cell, paper = reportCell, reportPaper
	}
	if s.Cells != nil {
		*(*uint16)(unsafe.Add(s.Cells, 2*(last.row*s.Columns+column))) = cell | uint16(ch)
		return
	}
	dots := unsafe.Add(unsafe.Pointer(&glyphs), uintptr(ch-' ')*16)
	at := uintptr(s.Pixels) + last.row*16*s.Scale*s.Line + column*8*s.Scale*4
	for y := uintptr(0); y < 16*s.Scale; y++ {
		line := *(*uint8)(unsafe.Add(dots, y/s.Scale))
		for x := uintptr(0); x < 8*s.Scale; x++ {
			colour := paper
			if line<<(x/s.Scale)&0x80 != 0 {
				colour = reportInk
			}
			store32(at+x*4, colour)
		}
		at += s.Line
	}
}
