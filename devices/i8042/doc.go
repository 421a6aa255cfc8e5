// Package i8042 is a keyboard controller with or without a keyboard and a mouse. It
// also has the reset line and the A20 gate, and so has port 92H, which is here
// too. A20 is
// remembered but masks no address: 64-bit processors have no such gate.
//
// Imports allowed: devices, devices/ps2, snapshot.
//
// Source: IBM Personal Computer AT Technical Reference, "Keyboard Controller";
// Intel 8242 datasheet.
package i8042
