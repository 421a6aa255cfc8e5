//go:build !linux

package zeroed

import "testing"

// Bytes returns size zero bytes.
func Bytes(_ testing.TB, size int) []byte { return make([]byte, size) }
