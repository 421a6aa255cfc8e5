// Package tty is what stands between the output of a guest and the terminal of an
// administrator: a filter that lets through what shows something, and what undoes the
// rest. The node's own console and ringoctl's go through it.
//
// Imports allowed: none.
//
// Sources: ECMA-48 5th edition chapter 8 "Control functions"; xterm Control Sequences,
// "Functions using CSI" and "Operating System Commands".
package tty
