package cases

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"image"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/image/font/inconsolata"

	qt "ringo/qemu-tests"
)

// TestScreen: a machine without a serial port shows banner, log and status on its screen,
// be it graphics under UEFI or the text of a VGA.
func TestScreen(t *testing.T) {
	t.Parallel()
	texts := []string{"a hypervisor", "no bundle: ", " ringo   0 of 0 VMs running"}
	t.Run("graphics", func(t *testing.T) {
		q, _ := powerOn(t, prepared(t, qt.Case{UEFI: true, Volume: true}), "none", "-vga", "std")
		file := filepath.Join(t.TempDir(), "picture")
		look := func() []byte { return monitorFile(q, file, "screendump ") }
		waitFor(t, append(texts, "ringo> "), look, drawn)
		press(q, "he\thelp\r") // the list of all commands is longer than the screen
		waitFor(t, []string{"ringo> help help", "or describes one"}, look, drawn)
	})
	t.Run("text", func(t *testing.T) {
		q, _ := powerOn(t, prepared(t, qt.Case{Append: "console=screen"}), "stdio", "-vga", "std")
		file := filepath.Join(t.TempDir(), "cells")
		waitFor(t, texts, func() []byte { return monitorFile(q, file, "pmemsave 0xb8000 4000 ") }, inCells)
	})
}

// inCells looks for a text in the cells of a VGA.
func inCells(cells []byte, text string) bool {
	var all []byte
	for i := 0; i < len(cells); i += 2 {
		all = append(all, cells[i])
	}
	return bytes.Contains(all, []byte(text))
}

// monitorFile returns what a command of the monitor writes to a file; nothing as long as QEMU has
// not started, or is slow.
func monitorFile(q *qt.Monitor, name, command string) []byte {
	_, _ = q.Ask(command + strconv.Quote(name)) // an unquoted one may be taken for a division
	data, _ := os.ReadFile(name)
	return data
}

// waitFor looks at the screen until it shows all texts.
func waitFor(t *testing.T, texts []string, look func() []byte, shows func(picture []byte, text string) bool) {
	t.Helper()
	missing := ""
	for end := time.Now().Add(2 * time.Minute); time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
		picture := look()
		missing = ""
		for _, text := range texts {
			if missing == "" && !shows(picture, text) {
				missing = text
			}
		}
		if missing == "" {
			return
		}
	}
	t.Errorf("the screen does not show %q", missing)
}

// drawn looks for a text in a picture in the form PPM, in cells of 8 by 16 pixels. The
// colours do not matter: a pixel is of the character if it is not as the cell's corner.
func drawn(picture []byte, text string) bool {
	var width, height, most int
	if n, _ := fmt.Sscanf(string(picture[:min(len(picture), 40)]), "P6\n%d %d\n%d", &width, &height, &most); n != 3 {
		return false
	}
	pixels := picture[len(picture)-min(len(picture), 3*width*height):]
	pixel := func(x, y int) [3]byte {
		if at := 3 * (y*width + x); at+3 <= len(pixels) {
			return [3]byte(pixels[at : at+3])
		}
		return [3]byte{}
	}
	shown := func(ch byte, column, row int) bool {
		f := inconsolata.Regular8x16
		ink := f.Mask.(*image.Alpha).Pix[int(ch-' ')*f.Width*(f.Ascent+f.Descent):]
		for y := range 16 {
			for x := range 8 {
				// Faint ink may have no effect.
				if a := ink[y*f.Width+x]; (a == 0 || a > 16) && (a > 0) != (pixel(8*column+x, 16*row+y) != pixel(8*column, 16*row)) {
					return false
				}
			}
		}
		return true
	}
	for row := range height / 16 {
		for column := range width/8 - len(text) + 1 {
			found := true
			for i := 0; i < len(text) && found; i++ {
				found = shown(text[i], column+i, row)
			}
			if found {
				return true
			}
		}
	}
	return false
}

// TestConsolePort: the console is where the firmware's own is, and console= has the last
// word.
func TestConsolePort(t *testing.T) {
	t.Parallel()
	second := []byte{0, 0, 0, 0, 1, 8, 0, 1}
	second = binary.LittleEndian.AppendUint64(second, 0x2f8)
	second = append(second, 1, 3, 0, 0, 0, 0, 7, 0, 1, 0, 3, 0)
	second = append(second, make([]byte, 16)...)
	table := filepath.Join(t.TempDir(), "spcr")
	require.NoError(t, os.WriteFile(table, second, 0o644))
	spcr := []string{"-acpitable", "sig=SPCR,rev=2,data=" + table}
	for name, c := range map[string]struct {
		append    string
		arguments []string
		port      int
	}{
		"SPCR":   {"", spcr, 2},
		"option": {"console=com1", spcr, 1},
		"second": {"console=com2", nil, 2},
	} {
		t.Run(name, func(t *testing.T) {
			line := filepath.Join(t.TempDir(), "second")
			_, first := powerOn(t, prepared(t, qt.Case{Append: c.append}), "stdio", append(c.arguments, "-serial", "file:"+line)...)
			if c.port == 1 {
				require.NotEmpty(t, first.until("ringo> "))
				return
			}
			for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
				if said, _ := os.ReadFile(line); bytes.Contains(said, []byte("ringo> ")) {
					return
				}
			}
			t.Error("the second port shows no prompt")
		})
	}
}
