// Package terminal is the node's end of a VM's serial console: its scrollback, and input that waits
// for the guest.
//
// Imports allowed: internal/wait, memory/budget.
package terminal
