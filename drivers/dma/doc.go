// Package dma is memory that devices read and write by themselves: rings and
// tables of a driver's own, and the bytes that somebody wants transferred, which
// stay where they are.
//
// Imports allowed: memory, nucleus, nucleus/reg.
package dma
