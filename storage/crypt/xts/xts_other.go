//go:build !amd64

package xts

// engines returns the implementations that work on this processor, the fastest first.
func engines() []func(*[KeySize]byte) engine { return []func(*[KeySize]byte) engine{newPortable} }
