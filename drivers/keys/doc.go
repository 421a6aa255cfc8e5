// Package keys is what all keyboards have in common: which keys there are, what is held and locked, and what each key
// types, as a terminal sends it. It uses the US layout.
//
// Imports allowed: none.
//
// Sources: USB HID Usage Tables 1.3, chapter 10 "Keyboard/Keypad Page (0x07)"; XTerm
// Control Sequences, "PC-Style Function Keys".
package keys
