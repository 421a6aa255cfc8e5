package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"ringo/api/bundle"
	"ringo/drivers/screen"
	"ringo/drivers/uart"
	"ringo/node"
	"ringo/node/selftest"
	"ringo/nucleus"
)

// pageTime is how long the screen shows each page until a key is pressed: enough for a photograph.
const pageTime = 20 * time.Second

// showSelfTest offers the report on the serial port, on the screen and by HTTP. It does not return.
func showSelfTest(n *node.Node, r *report, result *selftest.Result) {
	keyboards := findKeyboards(n.Log, r.machine)
	rest := result.Details + "\n" + r.text()
	summary := result.Summary
	for _, url := range serveReport(n, summary+rest) {
		summary += "The whole report: " + url + "\n"
	}
	go showOnSerial(n, rest+"\n"+summary) // the summary comes last, because a terminal shows only the end
	if s, err := screen.Open(); err == nil {
		showPages(n, s, result, summary+rest, keyboards.typed)
	}
	select {}
}

// serveReport serves a text at a random path, and returns its URLs.
func serveReport(n *node.Node, text string) (urls []string) {
	l, err := n.Networks.Listen(bundle.RoleManagement, 80)
	if err != nil {
		return nil // the check of the links has reported the reason
	}
	var secret [5]byte
	rand.Read(secret[:])
	path, mux := fmt.Sprintf("/%x", secret), http.NewServeMux() // short, because a person types it from the screen
	mux.HandleFunc("GET "+path, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; charset=us-ascii")
		_, _ = io.WriteString(w, text)
	})
	go (&http.Server{Handler: mux, ReadTimeout: 10 * time.Second, WriteTimeout: time.Minute, MaxHeaderBytes: 8 << 10}).Serve(l)
	for _, a := range n.Networks.Addresses(bundle.RoleManagement) {
		if a.Is4() {
			urls = append(urls, "http://"+a.String()+path)
		}
	}
	return urls
}

func showOnSerial(n *node.Node, text string) {
	port := nucleus.Console()
	if port.Base == 0 {
		return
	}
	line, err := uart.Open(port.Base, int(port.IRQ), func(string) {})
	if err != nil {
		fmt.Print(text)
		return
	}
	text = strings.ReplaceAll(text+"Enter: print the report again   Ctrl-R: restart   Ctrl-P: power off\n", "\n", "\r\n")
	for key := []byte{'\r'}; err == nil; _, err = line.Read(key) {
		if key[0] == '\r' {
			_, _ = io.WriteString(line, text)
		} else if err := powerKey(n, string(key)); err != nil {
			fmt.Fprintf(line, "%v\r\n", err)
		}
	}
}

func showPages(n *node.Node, s *screen.Screen, result *selftest.Result, text string, keys <-chan string) {
	const up, left, pageUp = "\x1b[A", "\x1b[D", "\x1b[5~"
	styles := map[selftest.Status]screen.Style{selftest.Warning: screen.Warning, selftest.Skipped: screen.Warning, selftest.Failed: screen.Failure}
	columns, rows := s.Size()
	pages, turn := selftest.Pages(text, columns, rows-1), time.Tick(pageTime)
	help := "Up, Down; Ctrl-R: restart; Ctrl-P: off"
	for at := 0; ; at = (at + len(pages)) % len(pages) {
		shown := make([]screen.Row, rows)
		for i, row := range pages[at] {
			shown[i] = screen.Row{Text: row.Text, Style: styles[row.Status]}
		}
		shown[rows-1] = screen.Row{Text: fmt.Sprintf(" %s   page %d/%d   %s", result.Verdict(), at+1, len(pages), help), Style: screen.Status}
		s.Show(shown)
		select {
		case <-turn:
			at++
		case key := <-keys:
			turn = nil
			if err := powerKey(n, key); err != nil {
				help = err.Error()
			} else if key == up || key == left || key == pageUp {
				at--
			} else {
				at++
			}
		}
	}
}

// powerKey restarts the machine or powers it off, if the key asks for that.
func powerKey(n *node.Node, key string) error {
	const ctrlP, ctrlR = "\x10", "\x12"
	switch key {
	case ctrlP:
		return n.PowerOff(context.Background())
	case ctrlR:
		return n.Restart(context.Background())
	}
	return nil
}
