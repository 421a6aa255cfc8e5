// Package cable is a TCP proxy on loopback that can be cut or delayed: the storage link of an emulated
// node, for "ringoctl try" and for tests.
//
// Imports allowed: none.
package cable
