package linuxinit

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"
)

// headers is the size of the file's header and of two sections' headers. The first section is empty, as ELF demands.
const headers = 3 * 64

// moduleWith makes a signed module whose only content is a text, and a table of the same text as its sections' names.
func moduleWith(names string) []byte {
	var b bytes.Buffer
	_ = binary.Write(&b, binary.LittleEndian, elf.Header64{Shoff: 64, Shstrndx: 1})
	_ = binary.Write(&b, binary.LittleEndian, elf.Section64{})
	_ = binary.Write(&b, binary.LittleEndian, elf.Section64{Off: headers + uint64(len(names)), Size: uint64(len(names))})
	b.WriteString(names + names + "~Module signature appended~\n")
	return b.Bytes()
}

func TestOnlyTheNamesOfSlowSectionsChange(t *testing.T) {
	const names = "\x00.text\x00.rela__mcount_loc\x00.BTF_ids\x00.BTF\x00"
	got := streamline(moduleWith(names))
	require.Equal(t, names+"\x00.text\x00.rela__mcount_lo-\x00.BTF_ids\x00.BT-\x00", string(got[headers:]))
}

func TestAModuleThatIsCutOffIsLeftToLinux(t *testing.T) {
	whole := moduleWith(".BTF\x00")
	for size := range headers + 2*len(".BTF\x00") {
		require.Equal(t, whole[:size], streamline(bytes.Clone(whole[:size])))
	}
}
