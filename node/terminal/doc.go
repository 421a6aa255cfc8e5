// Package terminal is the node's end of a VM's serial console: its scrollback, and input that waits
// for the guest.
package terminal
