// Package balance decides how much RAM each dynamic VM of a node should have, and what its guest is
// asked for by balloon and hot-add. It is a pure function: no clock, no I/O, no state of its own.
package balance
