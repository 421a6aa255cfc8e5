package cases

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	qt "ringo/qemu-tests"
)

// TestKeyboard: a machine without a serial console is used by its own screen and keyboard,
// from the prompt and in a guest's shell.
func TestKeyboard(t *testing.T) {
	s := demonstration()
	s.Append, s.Args = "console=screen", []string{"-vga", "std"}
	s.Config = strings.NewReplacer("networks: [{name: lan, uplinks: [eth0]}]\n", "", "  nics: [{network: lan}]\n", "").Replace(s.Config)
	q, _ := powerOn(t, prepared(t, s), "stdio")
	await := func(texts ...string) {
		t.Helper()
		awaitText(t, q, texts...)
	}
	await("[attached to demo; Ctrl-] returns to Ringo]", "$ ", " ringo   1 of 1 VMs running")
	press(q, "echo I \"type\" hi\b\bhere\r") // the quotation marks are not printed
	await("I type here")
	press(q, "\x1d")
	await("[left demo; attach demo returns to it]", "ringo> ")
	press(q, "VM\b\bvm l\t\r")
	await("ringo> vm list", "demo")
	press(q, "att\tdem\t\r")
	await("ringo> attach demo", "[attached to demo; Ctrl-] returns to Ringo]")
}

// TestUSBKeyboard: a machine without a PS/2 controller is used by the keyboard that is there at
// the start behind a hub, and by one that comes when that is gone.
func TestUSBKeyboard(t *testing.T) {
	q := usbMachine(t, "qemu-xhci,id=xhci", "usb-hub,bus=xhci.0,port=1", "usb-kbd,bus=xhci.0,port=1.2,id=first")
	awaitText(t, q, "ringo> ")
	press(q, "HELP\b\b\b\bhelp vm\r")
	awaitText(t, q, "ringo> help vm")
	_, err := q.Ask("device_del first", "device_add usb-kbd,bus=xhci.0,port=3")
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "cells")
	waitFor(t, []string{"ringo> again"}, func() []byte { // what is typed before the driver is there is lost
		press(q, "again\r")
		return cells(file, q)
	}, inCells)
}

// TestLateKeyboard: the screen shows the log, and becomes a console when a keyboard is plugged
// in. The controller is behind an IOMMU.
func TestLateKeyboard(t *testing.T) {
	q := usbMachine(t, "intel-iommu,intremap=on", "qemu-xhci,id=xhci")
	awaitText(t, q, "a hypervisor", " ringo   0 of 0 VMs running")
	_, err := q.Ask("device_add usb-hub,bus=xhci.0,port=2", "device_add usb-kbd,bus=xhci.0,port=2.8")
	require.NoError(t, err)
	awaitText(t, q, "ringo> ")
	press(q, "help vm\r")
	awaitText(t, q, "ringo> help vm")
}

// TestSlowKeyboard: another maker's controller, with a keyboard of low speed beside an empty hub.
// Bochs has nobody who types.
func TestSlowKeyboard(t *testing.T) {
	schedule(t)
	report(t, lab.Run(t.Context(), qt.Case{
		Name: t.Name(), Emulator: qt.Bochs, Exit: qt.Killed,
		Args:   []string{`usb_xhci: enabled=1, port3=keyboard, options3="speed:low", port4=hub`},
		Script: qt.Expect(`USB keyboard at port 3 of .*"USB/PS2 Keyboard"`),
	}, 1))
}

// usbMachine starts a machine with these devices and without a PS/2 controller.
func usbMachine(t *testing.T, devices ...string) *qt.Monitor {
	args := []string{"-vga", "std", "-machine", "q35,i8042=off"}
	for _, d := range devices {
		args = append(args, "-device", d)
	}
	q, _ := powerOn(t, prepared(t, qt.Case{Append: "console=screen"}), "stdio", args...)
	return q
}

// TestScreenLogin: who has not logged in sees no log, and gives no command.
func TestScreenLogin(t *testing.T) {
	q, _ := powerOn(t, prepared(t, qt.Case{Append: "console=screen", Config: "node: {console: {login: true}}\n"}), "stdio", "-vga", "std")
	awaitText(t, q, "a hypervisor", "user: ", " ringo   0 of 0 VMs running")
	press(q, "root\rlog\r")
	awaitText(t, q, "user: root", "password: ", "nobody can log in here: the bundle has no valid keys")
}

// awaitText waits until the text mode of the VGA shows all texts.
func awaitText(t *testing.T, q *qt.Monitor, texts ...string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "cells")
	waitFor(t, texts, func() []byte { return cells(file, q) }, inCells)
	if t.Failed() {
		t.FailNow()
	}
}

// cells reads the text mode of the VGA by way of a file.
func cells(file string, q *qt.Monitor) []byte { return monitorFile(q, file, "pmemsave 0xb8000 4000 ") }

// keyNames are the monitor's names of keys that have no letter or digit.
var keyNames = map[rune]string{
	' ': "spc", '\r': "ret", '\t': "tab", '\b': "backspace", '"': "shift-apostrophe", '\x1d': "ctrl-bracket_right",
}

// press types at the machine's keyboard.
func press(q *qt.Monitor, text string) {
	var all strings.Builder
	for _, ch := range text {
		name := string(ch)
		if special := keyNames[ch]; special != "" {
			name = special
		} else if ch >= 'A' && ch <= 'Z' {
			name = "shift-" + strings.ToLower(name)
		}
		fmt.Fprintf(&all, "sendkey %s 20\n", name)
	}
	_, _ = q.Ask(all.String())
}
