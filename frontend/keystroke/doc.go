// Package keystroke turns text and the names of keys into the scan codes of a PC's keyboard.
//
// layouts.json has the keyboard layouts of guests. The page reads the same file, for Paste.
//
// Source: Microsoft, Keyboard Scan Code Specification 1.3a.
package keystroke
