// Package boottest gives the loaders' tests a guest memory on plain Linux, and
// images to load.
//
// Imports allowed: boot/layout, testkit/tier, memory, x86, x86/asm.
//
// Sources: the same as the packages have that it tests.
package boottest
