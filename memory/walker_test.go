package memory_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/memory"
	"ringo/memory/memorytest"
)

func TestWalkerReadsOnlyMappedRAM(t *testing.T) {
	formats(t, func(t *testing.T, a *memorytest.Arena, table *memory.Table, _ cpu) {
		h, err := a.Alloc(memory.Page2M)
		require.NoError(t, err)
		defer a.Free(h, memory.Page2M)
		const last = 2*pageSize - 16
		*(*[2]uint64)(a.Pointer(h + last)) = [2]uint64{7, 8}
		w, words := table.Walker(), make([]uint64, 2)
		for size, offset := range map[memory.PageSize]memory.GPA{memory.Page2M: 0, memory.Page4K: pageSize} {
			read := func(p memory.Prot, ty memory.Type, at memory.GPA) bool {
				require.NoError(t, table.Map(gib+offset, h+memory.HPA(offset), size, p, ty))
				defer func() { require.NoError(t, table.Unmap(gib, 2*mib)) }()
				clear(words)
				return w.Read(words, gib+at)
			}
			require.True(t, read(memory.Read, memory.WriteBack, last))
			require.Equal(t, []uint64{7, 8}, words)
			require.False(t, read(memory.Read, memory.Uncacheable, last), "registers")
			require.False(t, read(0, memory.WriteBack, last), "no rights")
			for _, at := range []memory.GPA{last + 8, last - 1, last + 2*mib, last + 1<<48} {
				require.False(t, read(memory.RWX, memory.WriteBack, at), "%#x", at)
			}
		}
		require.False(t, new(memory.Walker).Read(words, 0))
	})
}
