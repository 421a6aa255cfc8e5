package nucleus

import (
	"maps"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/nucleus/reg"
)

// TestMemoryTypes: what is read from one CPU and written to another makes them equal, and
// no register is touched that they do not have.
func TestMemoryTypes(t *testing.T) {
	first := map[uint32]uint64{0xfe: 0x508, 0x2ff: 0xc06, 0x250: 0x0606060606060606, 0x26f: 0x0505050505050505}
	for i := uint32(0x200); i < 0x210; i++ {
		first[i] = uint64(i) << 20
	}
	other := map[uint32]uint64{0xfe: 0x508, 0x2ff: 0xc00, 0x20f: 1, 0x259: 7}
	use := func(registers map[uint32]uint64) {
		mtrrRead = func(msr uint32) uint64 { return registers[msr] }
		mtrrWrite = func(msr uint32, v uint64) bool {
			require.Less(t, msr&^0xf, uint32(0x300))
			require.False(t, msr >= 0x210 && msr < 0x250, "%#x", msr)
			require.True(t, msr == 0x2ff || registers[0x2ff]&mtrrOn == 0, "they are off while they change")
			if msr == 0x258 {
				return false
			}
			registers[msr] = v
			if v == 0 {
				delete(registers, msr)
			}
			return true
		}
	}
	t.Cleanup(func() { mtrrRead, mtrrWrite = reg.ReadMSR, WriteMSRSafe })
	var m, own memoryTypes
	use(first)
	m.read()
	use(other)
	own.read()
	require.False(t, own.same(&m))
	m.write()
	own.read()
	require.True(t, own.same(&m))
	require.True(t, maps.Equal(first, other), "%x\n%x", first, other)

	first[0x258], first[0x26e] = 0x1e1e1e1e1e1e1e1e, 0x0505050505050505
	use(first)
	m.read()
	use(other)
	m.write()
	delete(first, 0x258)
	require.True(t, maps.Equal(first, other), "one that is refused does not keep the others out")
}
