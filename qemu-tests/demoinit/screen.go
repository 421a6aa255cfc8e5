package main

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/image/font/inconsolata"
	"golang.org/x/sys/unix"
)

// The terminal, in characters and in pixels.
const (
	columns, rows         = 80, 25
	cellWidth, cellHeight = 8, 16
	width, height         = columns * cellWidth, rows * cellHeight
)

const greeting = "\x1b[2J\x1b[HThis is the screen of a Linux guest of Ringo.\n\nPress Enter for a shell. "

// serveScreen shows the first virtual terminal, with a shell, on the VGA. It
// returns at once if there is no VGA.
func serveScreen() error {
	pixels, err := openVGA()
	if pixels == nil {
		return err
	}
	terminal, err := os.OpenFile("/dev/tty1", os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		return err
	}
	go func() { report("no shell on the screen", runShells(terminal)) }()
	return mirror(pixels)
}

func runShells(terminal *os.File) error {
	for {
		fmt.Fprint(terminal, greeting)
		if _, err := bufio.NewReader(terminal).ReadString('\n'); err != nil {
			continue // Ctrl-D
		}
		shell := exec.Command("/bbin/gosh")
		shell.Stdin, shell.Stdout, shell.Stderr = terminal, terminal, terminal
		shell.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
		if err := shell.Start(); err != nil {
			return err
		}
		_ = shell.Wait() // its last command may have failed
	}
}

// cell is a character as it is shown.
type cell struct {
	char   byte
	cursor bool
}

// mirror draws the cells of the terminal whenever they change.
func mirror(pixels []uint32) error {
	contents, err := os.Open("/dev/vcsa1")
	if err != nil {
		return err
	}
	var shown [rows * columns]cell
	for i := range shown {
		shown[i].char = ' ' // the screen is black after a mode is set
	}
	// The first four bytes of vcsa are the size and the cursor. A character and
	// its attributes follow for each cell.
	text := make([]byte, 4+2*len(shown))
	for {
		if _, err := contents.ReadAt(text, 0); err != nil {
			return err
		}
		for i := range shown {
			if c := (cell{text[4+2*i], i == int(text[3])*columns+int(text[2])}); c != shown[i] {
				shown[i] = c
				c.draw(pixels[i/columns*cellHeight*width+i%columns*cellWidth:])
			}
		}
		if _, err := unix.Poll([]unix.PollFd{{Fd: int32(contents.Fd()), Events: unix.POLLPRI}}, -1); err != nil && !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}

func (c cell) draw(pixels []uint32) {
	face, top := inconsolata.Regular8x16, -1
	for _, r := range face.Ranges {
		if char := rune(c.char); char >= r.Low && char < r.High {
			top = (r.Offset + int(char-r.Low)) * (face.Ascent + face.Descent)
		}
	}
	for y := range cellHeight {
		for x := range cellWidth {
			var alpha uint32
			if top >= 0 {
				_, _, _, alpha = face.Mask.At(x-face.Left, top+y).RGBA()
			}
			if c.cursor {
				alpha = 0xFFFF - alpha
			}
			pixels[y*width+x] = alpha >> 8 * 0x010101
		}
	}
}
