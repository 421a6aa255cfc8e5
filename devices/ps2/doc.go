// Package ps2 is a keyboard and a wheel mouse as a keyboard controller sees them: each takes
// command bytes, and gives replies and input one byte at a time. They have no locks; the
// controller's guards them.
//
// Imports allowed: snapshot.
//
// Sources: IBM Personal System/2 Hardware Interface Technical Reference, "Keyboards" and
// "Keyboard and Auxiliary Device Controller"; Microsoft, "Keyboard Scan Code Specification" 1.3a.
package ps2
