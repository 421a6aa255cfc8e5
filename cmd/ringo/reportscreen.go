package main

import (
	"io"
	"os"
	"strings"
	"sync"

	"ringo/drivers/screen"
)

// onScreen writes on the machine's screen, the newest lines at its end.
type onScreen struct {
	screen   *screen.Screen
	terminal *screen.Terminal
}

// startOutput is where the report goes while the machine starts: the serial port, and the
// screen if there is one.
var startOutput = sync.OnceValue(func() io.Writer {
	s, err := screen.Open()
	if err != nil {
		return os.Stdout // logged later
	}
	return io.MultiWriter(os.Stdout, &onScreen{s, s.Terminal()})
})

func (o *onScreen) Write(p []byte) (int, error) {
	if _, err := io.WriteString(o.terminal, strings.ReplaceAll(string(p), "\n", "\r\n")); err != nil {
		return 0, err
	}
	o.screen.ShowTerminal(o.terminal, screen.Row{Text: " Ringo starts", Style: screen.Status})
	return len(p), nil
}
