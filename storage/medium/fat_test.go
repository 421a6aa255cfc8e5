package medium_test

import (
	"bytes"
	"testing"

	"ringo/storage/medium"
)

// The seed's root directory is an endless chain, and contains itself.
func FuzzIsFATBoot(f *testing.F) {
	loop := []byte{12: 2, 13: 1, 14: 1, 16: 1, 19: 100, 36: 1, 44: 2, 512 + 8: 2, 1024 + 26: 2, 1535: 0}
	copy(loop[1024:], "EFI        \x10")
	f.Add(loop)
	f.Fuzz(func(_ *testing.T, volume []byte) { medium.IsFATBoot(bytes.NewReader(volume)) })
}
