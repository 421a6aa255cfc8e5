// Package jsonscan checks the depth and the number of values of a JSON text before it is decoded. It
// leaves the syntax to the decoder.
//
// Imports allowed: internal/limits.
//
// Sources: RFC 8259.
package jsonscan
