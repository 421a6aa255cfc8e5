package main

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"ringo/api/bundle"
	"ringo/api/console"
	"ringo/drivers/screen"
	"ringo/hv"
	"ringo/node"
	"ringo/node/log"
)

const (
	// screenRest is how long a picture of the log stays at least. Framebuffers are slow
	// to write, and guests can cause much log.
	screenRest = 200 * time.Millisecond
	// typingRest is the same for a terminal, and screenShare a bound for the time that
	// goes into drawing: one part of so many.
	typingRest  = 10 * time.Millisecond
	screenShare = 4
)

// showScreen uses the machine's screen, if it has one, for as long as the machine is on: it
// shows banner and log, and from the first keyboard on it is a console. The last row is about
// the node.
func showScreen(c console.Config, machine *hardware) {
	log := c.Node.Log
	defer log.Recover("the screen")
	s, err := screen.Open()
	if err != nil {
		if !errors.Is(err, screen.ErrNone) {
			log.Warnf("the screen stays dark: %v", err)
		}
		return
	}
	k := findKeyboards(log, machine)
	showLog(c.Node, s, c.Banner, k.some)
	t := s.Terminal()
	go func() {
		defer log.Recover("the console at the screen")
		if c.Node.Config.Node().Console.Login {
			c.Banner = clearAll + c.Banner
		}
		runConsole(c, func() (io.ReadWriter, error) { return &local{Terminal: t, typed: k.typed}, nil })
	}()
	showTerminal(c.Node, s, t)
}

// clearAll takes away what the user before has left on the screen.
const clearAll = "\x1b[H\x1b[2J\x1b[3J"

// showTerminal shows what has changed of a terminal, again and again.
func showTerminal(n *node.Node, s *screen.Screen, t *screen.Terminal) {
	changed := n.VMs.Watch()
	for {
		start := time.Now()
		s.ShowTerminal(t, screen.Row{Text: " " + statusLine(n), Style: screen.Status})
		time.Sleep(max(typingRest, (screenShare-1)*time.Since(start)))
		select {
		case <-t.Changed():
		case <-changed.C:
		}
	}
}

// showLog does the same for the log, until there is a keyboard.
func showLog(n *node.Node, s *screen.Screen, banner string, keyboard <-chan struct{}) {
	columns, rows := s.Size()
	logged, changed := n.Log.Watch(), n.VMs.Watch()
	for {
		select {
		case <-keyboard:
			return
		default:
		}
		log := n.Log.Since(0)
		if n.Config.Node().Console.Login {
			log = nil // it is for who has logged in
		}
		s.Show(picture(columns, rows, banner, log, statusLine(n)))
		time.Sleep(screenRest)
		select {
		case <-logged.C:
		case <-changed.C:
		case <-keyboard:
		}
	}
}

// picture arranges what the screen shows: the banner at the top, the status at the bottom,
// and between them the end of the log.
func picture(columns, rows int, banner string, log []log.Entry, status string) []screen.Row {
	var all []screen.Row
	for i, l := range strings.Split(strings.TrimSpace(banner), "\n") {
		r := screen.Row{Text: l}
		if i == 0 {
			r.Style = screen.Strong
		}
		all = append(all, r)
	}
	all = append(all, screen.Row{})
	room := max(0, rows-len(all)-1)
	var lines []screen.Row
	for i := len(log) - 1; i >= 0 && len(lines) < room; i-- {
		lines = append(logRows(&log[i], columns), lines...)
	}
	lines = lines[max(0, len(lines)-room):]
	all = append(all, lines...)
	for len(all) < rows-1 {
		all = append(all, screen.Row{})
	}
	return append(all[:max(0, rows-1)], screen.Row{Text: " " + status, Style: screen.Status})
}

// logRows breaks an entry of the log into rows.
func logRows(e *log.Entry, columns int) []screen.Row {
	style := screen.Normal
	switch {
	case e.Level >= log.LevelError:
		style = screen.Failure
	case e.Level == log.LevelWarn:
		style = screen.Warning
	}
	const indent = "         " // as wide as the time
	var rows []screen.Row
	start := e.Time.UTC().Format("15:04:05 ")
	for _, l := range strings.Split(e.Text, "\n") {
		text := []rune(l)
		for first := true; first || len(text) > 0; first = false {
			n := min(len(text), max(1, columns-len(indent)))
			rows = append(rows, screen.Row{Text: start + string(text[:n]), Style: style})
			text, start = text[n:], indent
		}
	}
	return rows
}

// statusLine tells in a line who the node is, where its page is, and what runs.
func statusLine(n *node.Node) string {
	parts := []string{n.Config.Node().Name}
	for _, a := range n.Networks.Addresses(bundle.RoleManagement) {
		parts = append(parts, a.String())
	}
	run, vms := 0, n.VMs.List()
	for _, v := range vms {
		if v.Status().State == hv.StateRunning {
			run++
		}
	}
	parts = append(parts, fmt.Sprintf("%d of %d VMs running", run, len(vms)))
	return strings.Join(parts, "   ")
}
