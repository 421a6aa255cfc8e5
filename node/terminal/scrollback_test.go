package terminal

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/node/admission"
)

// TestScrollbackTakesWhatIsFree: guests that print without end take no memory that is
// promised to others, nor more than there is.
func TestScrollbackTakesWhatIsFree(t *testing.T) {
	const limit = 4 << 20
	l := admission.New(64<<20, func() uint64 { return 0 }, nil)
	require.NoError(t, l.Reserve(40<<20, 0, nil))
	line := bytes.Repeat([]byte("0123456789abcde\n"), 4096)
	kept := 0
	var terminals []*Terminal
	for i := range 20 {
		port := &slowPort{}
		term := New(port, limit, l.Account(admission.VMs))
		for range 2 * limit / len(line) {
			port.output(line)
		}
		got := make([]byte, limit)
		n, first := term.Read(got, 0)
		require.Equal(t, term.End(), first+uint64(n))
		require.GreaterOrEqual(t, n, firstText, "the newest output is there in any case")
		require.True(t, bytes.HasSuffix(got[:n], line[:firstText]))
		if i == 0 {
			require.Equal(t, limit, n)
			require.EqualValues(t, 24<<20, l.Usage().Free, "the first VMs take it from Ringo itself")
		}
		kept += n
		terminals = append(terminals, term)
	}
	u := l.Usage()
	require.EqualValues(t, kept-20*firstText, u.Heap.Owners[admission.VMs])
	require.NoError(t, u.Shortage())
	require.Less(t, u.Free, uint64(limit))
	require.NoError(t, l.Reserve(u.Free, 0, nil))
	for _, t := range terminals {
		t.Shrink()
	}
	require.NoError(t, l.Reserve(20<<20, 0, nil), "what is forgotten is free again")
}
