// Package hpet is the high precision event timer: a counter of 64 bits at 100 MHz, and three
// timers that interrupt through the I/O APIC, or instead of the PIT and the RTC.
//
// Imports allowed: devices, snapshot.
//
// Source: Intel IA-PC HPET Specification 1.0a, sections 2.3 "Register Overview" and 2.4 "Theory
// Of Operation".
package hpet
