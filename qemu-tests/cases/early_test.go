package cases

import (
	"path/filepath"
	"testing"

	qt "ringo/qemu-tests"
)

// TestStopOnScreen: a machine without a serial port shows why it cannot start Ringo, though
// no driver has its screen yet.
func TestStopOnScreen(t *testing.T) {
	q, _ := powerOn(t, prepared(t, qt.Case{CPU: "qemu64", Append: "console=screen"}), "stdio", "-vga", "std")
	file := filepath.Join(t.TempDir(), "cells")
	waitFor(t, []string{"RINGO STOPPED: boot: the processor lacks FSGSBASE", "halted"}, func() []byte { return monitorFile(q, file, "pmemsave 0xb8000 4000 ") }, inCells)
}
