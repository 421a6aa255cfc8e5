// Package watchdog is a countdown timer for the ACPI Watchdog Action Table (WDAT). That table tells a guest
// which registers to access, so their layout is the device's own.
//
// Imports allowed: devices, snapshot.
//
// Sources: Microsoft, "Hardware Watchdog Timers Design Specification".
package watchdog
