// Package unpack prepares an image of Ringo in memory, so that a live update does not unpack it while the guests wait.
//
// Imports allowed: boot/entry.
package unpack
