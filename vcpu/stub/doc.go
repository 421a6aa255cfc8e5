// Package stub prepares the assembly stubs of both backends before the first guest runs: it
// patches their text, and has the XSAVE image that they load for the host.
//
// Nothing here runs in the nucleus.
//
// Imports allowed: x86.
//
// Sources: Intel SDM volume 1, chapter 13 "Managing State Using the XSAVE Feature Set".
package stub
