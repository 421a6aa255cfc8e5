package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"ringo/drivers/screen"
	"ringo/drivers/uart"
	"ringo/frontend/console"
	"ringo/internal/panics"
)

// runConsole serves a terminal until it turns out that the machine has none. VMs do not depend on
// it, so a failure is logged and the terminal reopened. A machine without one is managed over the
// network.
func runConsole(g console.Gate, open func() (io.ReadWriter, error)) {
	g.Login = consoleLogin(g.Node)
	for wait := time.Second; ; wait = min(2*wait, time.Minute) {
		terminal, err := open()
		if err == nil {
			g.In, g.Out = terminal, terminal
			err = panics.Catch(func() error { return g.Run(context.Background()) })
		}
		if errors.Is(err, uart.ErrAbsent) {
			g.Node.Log.Warnf("no console: %v", err)
			return
		}
		g.Node.Log.Errorf("the console has ended and is tried again in %s: %v", wait, err)
		fmt.Printf("ringo: the console has ended and is tried again in %s: %v\n", wait, err)
		time.Sleep(wait)
		g.Attach = false
	}
}

// local is the machine's own screen with its keyboards as one terminal.
type local struct {
	*screen.Terminal
	typed <-chan string
	rest  string // typed and not read yet
}

// Read waits for a key, or for the terminal's reply to a query.
func (l *local) Read(p []byte) (int, error) {
	for l.rest == "" {
		select {
		case s := <-l.typed:
			l.rest = l.Key(s)
		case l.rest = <-l.Answers():
		}
	}
	n := copy(p, l.rest)
	l.rest = l.rest[n:]
	return n, nil
}
