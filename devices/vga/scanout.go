package vga

import "encoding/binary"

// character is the dots of one character clock.
type character [9]uint32

// dots is how many of them there are.
func (f *Frame) dots() int {
	if f.text() && f.seq[seqClocking]&clocking8Dots == 0 {
		return 9
	}
	return 8
}

// halfRate is 1 if each dot is two pixels wide, else 0.
func (f *Frame) halfRate() int { return int(f.seq[seqClocking] & clockingHalfRate / clockingHalfRate) }

// scanLine is where the CRT controller is at the start of a line.
type scanLine struct {
	counter int // of addresses
	rowScan int // the line within a row of characters
	panning int // in dots
}

func (f *Frame) scanLine(y int) (l scanLine) {
	crtc := &f.crtc
	preset := int(crtc[crtcPresetRow] & 0x1F)
	l.counter = int(binary.BigEndian.Uint16(crtc[crtcStart:])) + int(crtc[crtcPresetRow]>>5&3)
	l.panning = int(f.attr[attrPanning] & 7)
	if f.dots() == 9 {
		l.panning = min(int(f.attr[attrPanning]&15)+1, 9) % 9
	}
	split := int(crtc[crtcLineCompare]) | int(crtc[crtcOverflow]>>4&1)<<8 | int(crtc[crtcMaxScan]>>6&1)<<9
	if y > split { // the lower part of a split screen shows the start of memory
		y, preset, l.counter = y-split-1, 0, 0
		if f.attr[attrMode]&attrSplitNoPan != 0 {
			l.panning = 0
		}
	}
	doubleScan, rowHeight := crtc[crtcMaxScan]>>7, int(crtc[crtcMaxScan]&0x1F)+1
	y = y>>doubleScan + preset
	l.counter += y / rowHeight * 2 * int(crtc[crtcOffset])
	l.rowScan = y % rowHeight
	return l
}

// cellAt is the four planes' bytes for a value of the address counter.
func (f *Frame) cellAt(counter, rowScan int) []byte {
	address, mode := counter, f.crtc[crtcMode]
	switch {
	case f.crtc[crtcUnderline]&underlineDoubleWord != 0:
		address = counter << 2
	case mode&crtcModeByte != 0:
	case mode&crtcModeWrap15 != 0:
		address = counter<<1 | counter>>15&1
	default:
		address = counter<<1 | counter>>13&1
	}
	// For the interlaced memory of CGA and Hercules, the row scan can replace bits 13 and 14.
	replaced := int(^mode&3) << 13
	address = address&^replaced | rowScan<<13&replaced
	return f.planes[address%planeSize*4:][:4]
}

func (f *Frame) readVGA(dst []byte, x, y int) {
	l := f.scanLine(y)
	dots := f.dots()
	halfRate := f.halfRate()
	text := f.text()
	x += l.panning << halfRate
	counter, at := l.counter+x/(dots<<halfRate), x%(dots<<halfRate)
	var c character
	for i, n := 0, len(dst)/PixelSize; i < n; counter, at = counter+1, 0 {
		if text {
			f.textDots(&c, counter, l.rowScan)
		} else {
			f.graphicsDots(&c, f.cellAt(counter, l.rowScan))
		}
		for ; at < dots<<halfRate && i < n; at, i = at+1, i+1 {
			putPixel(dst, i, c[at>>halfRate])
		}
	}
}

func (f *Frame) graphicsDots(c *character, cell []byte) {
	for dot := range 8 {
		switch mode := f.gc[gcMode]; {
		case mode&mode256 != 0:
			c[dot] = f.colours[cell[dot/2]]
		case mode&modeInterleave != 0:
			plane, shift := dot/4, 6-dot%4*2
			c[dot] = f.palette[cell[plane]>>shift&3|cell[plane+2]>>shift&3<<2]
		default:
			c[dot] = f.palette[planarPixel(cell, dot)]
		}
	}
}

func (f *Frame) textDots(c *character, counter, rowScan int) {
	const secondFont, blinks, underlined, allDots = 1 << 3, 1 << 7, 0x01, 0x1FF
	cell := f.cellAt(counter, rowScan)
	code, attribute := int(cell[0]), cell[1]
	fonts := int(f.seq[seqFonts])
	font := fonts&3<<14 | fonts>>4&1<<13
	if attribute&secondFont != 0 {
		font = fonts>>2&3<<14 | fonts>>5&1<<13
	}
	pattern := uint(f.planes[(font+code*32+rowScan)*4+2]) << 1
	if f.attr[attrMode]&attrLineGraphics != 0 && code&0xE0 == 0xC0 {
		pattern |= pattern >> 1 & 1
	}
	if attribute&0x77 == underlined && rowScan == int(f.crtc[crtcUnderline]&0x1F) {
		pattern = allDots
	}
	colours := [2]uint32{f.palette[attribute>>4], f.palette[attribute&15]}
	if f.attr[attrMode]&attrBlink != 0 {
		colours[0] = f.palette[attribute>>4&7]
		if attribute&blinks != 0 && f.blinkOff {
			pattern = 0
		}
	}
	if f.cursorAt(counter, rowScan) {
		pattern = allDots
	}
	for dot := range c {
		c[dot] = colours[pattern>>(8-dot)&1]
	}
}

func (f *Frame) cursorAt(counter, rowScan int) bool {
	start, end := f.crtc[crtcCursorStart], f.crtc[crtcCursorEnd]
	return uint16(counter) == binary.BigEndian.Uint16(f.crtc[crtcCursor:]) && start&cursorOff == 0 && !f.blinkOff &&
		rowScan >= int(start&0x1F) && rowScan <= int(end&0x1F)
}
