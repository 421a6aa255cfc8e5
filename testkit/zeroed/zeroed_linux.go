package zeroed

import (
	"syscall"
	"testing"
)

// Bytes returns size zero bytes that cost nothing until they are touched. With make, the runtime would clear
// them all, which takes longer than most tests.
func Bytes(t testing.TB, size int) []byte {
	data, err := syscall.Mmap(-1, 0, size, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_PRIVATE|syscall.MAP_ANON|syscall.MAP_NORESERVE)
	if err != nil {
		t.Fatal(err)
	}
	// The pages are freed, but stay mapped: a goroutine that outlives the test must not crash the others.
	t.Cleanup(func() { _ = syscall.Madvise(data, syscall.MADV_DONTNEED) })
	return data
}
