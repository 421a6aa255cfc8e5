package screen

import (
	"errors"
	"fmt"

	"ringo/memory"
	"ringo/nucleus"
	"ringo/nucleus/reg"
)

// ErrNone: the machine has no screen that Ringo can write on.
var ErrNone = errors.New("no screen")

// Row is a line of the screen. What does not fit is cut off.
type Row struct {
	Text  string
	Style Style
}

// surface is something that shows characters in cells, blanks at first.
type surface interface {
	size() (columns, rows int)
	draw(column, row int, ch rune, style Style)
}

// Screen shows rows of text. One goroutine may use it.
type Screen struct {
	surface
	columns, rows int
	shown         []cell
}

type cell struct {
	ch    rune
	style Style
}

// Open finds the machine's screen and clears it.
func Open() (*Screen, error) {
	info := nucleus.Screen()
	f, err := parse(info[:])
	if err != nil {
		return nil, err
	}
	if f == nil {
		return openText()
	}
	pixels, err := mapPixels(f)
	if err != nil {
		return nil, err
	}
	g := newGraphics(f, pixels)
	useForReport(g)
	return newScreen(g), nil
}

// openText takes over the VGA, if there is one.
func openText() (*Screen, error) {
	cells, err := mapCells()
	if err != nil {
		return nil, err
	}
	const some = 0x0755
	cells[0] = some
	if cells[0] != some {
		return nil, fmt.Errorf("%w: there are neither a framebuffer nor a VGA", ErrNone)
	}
	const index, data, cursorStart, cursorOff = 0x3d4, 0x3d5, 0x0a, 0x20
	reg.Out8(index, cursorStart)
	reg.Out8(data, cursorOff)
	useTextForReport(cells)
	return newScreen(newText(cells)), nil
}

func newScreen(s surface) *Screen {
	x := &Screen{surface: s}
	x.columns, x.rows = s.size()
	x.shown = make([]cell, x.columns*x.rows)
	for i := range x.shown {
		x.shown[i].ch = ' '
	}
	return x
}

// Size returns how many characters and rows there are.
func (x *Screen) Size() (columns, rows int) { return x.columns, x.rows }

// Show replaces what the screen shows, and draws what has changed.
func (x *Screen) Show(rows []Row) {
	for y := range x.rows {
		if y < len(rows) {
			x.row(y, rows[y])
		} else {
			x.row(y, Row{})
		}
	}
}

func (x *Screen) row(y int, r Row) {
	line := []rune(r.Text)
	for i := range x.columns {
		c := cell{' ', r.Style}
		if i < len(line) {
			c.ch = line[i]
		}
		x.set(i, y, c)
	}
}

// set draws a cell if it has changed.
func (x *Screen) set(column, row int, c cell) {
	if at := &x.shown[row*x.columns+column]; *at != c {
		*at = c
		x.draw(column, row, c.ch, c.style)
	}
}

// Terminal makes a terminal that fills the screen but for its last row.
func (x *Screen) Terminal() *Terminal { return NewTerminal(x.columns, x.rows-1) }

// ShowTerminal shows a terminal's picture with one more row below it.
func (x *Screen) ShowTerminal(t *Terminal, last Row) {
	cells := t.picture()
	for y := range min(t.rows, x.rows-1) {
		for i := range min(t.columns, x.columns) {
			x.set(i, y, cells[y*t.columns+i])
		}
	}
	x.row(x.rows-1, last)
}

// mapping is where something of the screen lies.
type mapping struct {
	at   memory.HPA
	size uint64
}
