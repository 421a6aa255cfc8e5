package nucleus

import (
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"
)

// apicRegisters stands in for an APIC's registers, at an address that does not change.
var apicRegisters [pageSize / 4]uint32

// TestAdmitInterrupts: what a kernel before Ringo has left keeps no interrupt out.
func TestAdmitInterrupts(t *testing.T) {
	page := &apicRegisters
	clear(page[:])
	apicPage = uintptr(unsafe.Pointer(page))
	t.Cleanup(func() { apicPage = 0 })
	page[apicTPR/4], page[apicEOI/4] = 0x20, 1
	admitInterrupts()
	require.Zero(t, page[apicTPR/4])
	require.EqualValues(t, 1, page[apicEOI/4], "no interrupt is in service")
	page[(apicISR+0x70)/4] = 1 << 13
	admitInterrupts()
	require.Zero(t, page[apicEOI/4])
}
