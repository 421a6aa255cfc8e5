package main

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"ringo/api/bundle"
	"ringo/drivers/screen"
	"ringo/frontend/console"
	"ringo/hv"
	"ringo/node"
	"ringo/node/log"
)

const (
	// logRedrawInterval is the least time between two redraws of the log. Framebuffers are slow to
	// write, and guests can cause many log lines.
	logRedrawInterval = 200 * time.Millisecond
	// terminalRedrawInterval is the shortest time between two redraws of a
	// terminal. Drawing takes at most 1/screenShare of the time.
	terminalRedrawInterval = 10 * time.Millisecond
	screenShare            = 4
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
	go noteNoKeyboard(log, k.some)
	showLog(c.Node, s, c.Banner, k.some)
	t := s.Terminal()
	go func() {
		defer log.Recover("the console at the screen")
		runConsole(console.Gate{Config: c, Clear: clearAll}, func() (io.ReadWriter, error) { return &local{Terminal: t, typed: k.typed}, nil })
	}()
	showTerminal(c.Node, s, t)
}

// noteNoKeyboard logs why the screen has no prompt, if no keyboard appears
// within the time that USB devices need.
func noteNoKeyboard(log *log.Log, keyboard <-chan struct{}) {
	select {
	case <-keyboard:
	case <-time.After(5 * time.Second):
		log.Infof("there is no PS/2 or USB keyboard, so the screen shows only the log")
	}
}

// clearAll erases the previous user's output.
const clearAll = "\x1b[H\x1b[2J\x1b[3J"

// showTerminal redraws the changes of a terminal, in a loop.
func showTerminal(n *node.Node, s *screen.Screen, t *screen.Terminal) {
	changed := n.VMs.Watch()
	for {
		start := time.Now()
		s.ShowTerminal(t, screen.Row{Text: " " + statusLine(n), Style: screen.Status})
		time.Sleep(max(terminalRedrawInterval, (screenShare-1)*time.Since(start)))
		select {
		case <-t.Changed():
		case <-changed.C:
		}
	}
}

// showLog does the same for the log, until there is a keyboard.
func showLog(n *node.Node, s *screen.Screen, banner string, keyboard <-chan struct{}) {
	columns, rows := s.Size()
	logged, changed, set := n.Log.Watch(), n.VMs.Watch(), n.WatchSettings()
	for {
		select {
		case <-keyboard:
			return
		default:
		}
		log := n.Log.Since(0)
		if n.ConsoleNeedsLogin() {
			log = nil // the log needs a login
		}
		s.Show(picture(columns, rows, banner, log, statusLine(n)))
		time.Sleep(logRedrawInterval)
		select {
		case <-logged.C:
		case <-changed.C:
		case <-set.C:
		case <-keyboard:
		}
	}
}

// picture lays out the screen: the banner at the top, the status at the bottom, and the end of the
// log between them.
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
	freeRows := max(0, rows-len(all)-1)
	var lines []screen.Row
	for i := len(log) - 1; i >= 0 && len(lines) < freeRows; i-- {
		lines = append(logRows(&log[i], columns), lines...)
	}
	lines = lines[max(0, len(lines)-freeRows):]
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

// statusLine shows the node's name, the address of its web page, and its VMs.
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
