package main

import "unsafe"

// load and store access a device register or a ring index with one instruction.
//
//go:noinline
func load[T uint8 | uint16 | uint32](p []byte, at int) T { return *(*T)(unsafe.Pointer(&p[at])) }

//go:noinline
func store[T uint8 | uint16 | uint32](p []byte, at int, v T) { *(*T)(unsafe.Pointer(&p[at])) = v }

// virtualAddress returns the address of p's first byte.
func virtualAddress(p []byte) uint64 { return uint64(uintptr(unsafe.Pointer(&p[0]))) }
