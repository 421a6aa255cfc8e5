// Package clock is the time source of device models. Real runs on Go's timers, and stands still
// while the VM is paused.
//
// Imports allowed: devices.
package clock
