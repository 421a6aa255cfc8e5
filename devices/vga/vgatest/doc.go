// Package vgatest is a guest's driver for the standard VGA, for tests.
//
// Imports allowed: devices, devices/vga.
//
// Sources: IBM, "VGA Technical Reference"; QEMU, docs/specs/standard-vga.
package vgatest
