// Command demoinit is what u-root's init starts in the guest of the demonstration: it runs the script
// /bin/services and becomes the shell. A second process obeys the power button, serves a counter, and shows
// Linux's first virtual terminal on the screen, for which the guest's kernel has no driver.
//
// Sources: Linux's vcs(4) and Documentation/input/input.rst; QEMU's docs/specs/standard-vga.rst.
package main
