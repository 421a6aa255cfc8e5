package trace

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestProfileBlocks(t *testing.T) {
	const first = "Trace 0: 0x7fd908e162c0 [0000000000000000/00000000005d1900/0040c2b0/ff020200]\n"
	const second = "Trace 0: 0x7fd908e16400 [0000000000000000/00000000005d2000/0040c2b0/ff020200]\n"
	const log = `IN:
0x005d1900:  48 b8 01 02 03 04 05 06  movabsq  $0x807060504030201, %rax
0x005d1908:  07 08
0x005d190a:  48 01 d8                 addq     %rbx, %rax
0x005d190d:  c3                       retq

` + first + `IN:
0x005d2000:  c3                       retq

` + second + first + first + "Stopped execution of TB chain before 0x7fd908e162c0 [00000000005d1900]\n" + second
	name := func(pc uint64) string { return fmt.Sprintf("%x", pc) }
	p, err := ProfileBlocks(strings.NewReader(log), name)
	require.NoError(t, err)
	require.Equal(t, Profile{Host: 8, Functions: []Function{{"5d1900", 6}, {"5d2000", 2}}}, p)
	_, err = ProfileBlocks(strings.NewReader("nothing\n"), name)
	require.ErrorIs(t, err, ErrLog)
}
