package nucleus

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"
)

// A later release reads the root of an earlier one, so these figures never change for version 1.
func TestTheRootOfVersion1(t *testing.T) {
	want := map[string]uintptr{
		"magic": 0, "version": 8, "sum": 16, "areas": 24, "pstore": 56, "frameTable": 72, "frameTop": 88, "rsdp": 96,
		"smbios": 104, "wall": 112, "wallTSC": 120, "records": 128, "fallback": 136, "fellBack": 152, "retired": 160,
	}
	got := map[string]uintptr{}
	layout := reflect.TypeFor[warmRoot]()
	for i := range layout.NumField() {
		got[layout.Field(i).Name] = layout.Field(i).Offset
	}
	require.Equal(t, want, got)
	r := warmRoot{frameTop: 1 << 30, records: 0x5000}
	require.Equal(t, uint64(0xa8453d846c0f469f), r.checksum())
}
