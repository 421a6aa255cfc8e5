// Package cork lets the TLS records of one large write leave together. TLS writes each record of 16 KiB
// by itself, and TCP would send it at once.
//
// Imports allowed: none.
package cork
