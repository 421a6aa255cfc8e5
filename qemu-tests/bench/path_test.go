package main

import (
	"bytes"
	"errors"
	"io"
	"regexp"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
)

func TestBesideLinux(t *testing.T) {
	own, linux := figuresIn([]byte("bench a 90\nbench b 110\nbench c 1\n"), nil), figuresIn([]byte("bench a 100\nbench b 100\n"), errors.New("it hung"))
	a := besideLinux("row", "a", own, &linux, 0.5)[0]
	require.Equal(t, []any{false, 100.0, 50.0, 0.9}, []any{a.Missed, *a.Must, *a.Aim, *a.Ratio})
	require.True(t, besideLinux("row", "b", own, &linux, 0.5)[0].Missed)
	require.Contains(t, besideLinux("row", "c", own, &linux, 0.5)[1].Problem, "it hung")
	require.NotEmpty(t, besideLinux("row", "d", own, nil, 0.5)[0].Problem)
}

func TestPoolRowsAreHeldAgainstDirectOnes(t *testing.T) {
	loads := poolLoadsOf(links[0], regexp.MustCompile(`(redirected|mirror-nodes)-.*-1m`).MatchString)
	require.Equal(t, poolLoads{"direct": {"read-1m", "write-1m"}, "redirected": {"read-1m", "write-1m"}, "mirror-nodes": {"write-1m"}}, loads)
	rows := poolRows("pool", loads, figuresIn([]byte(
		"bench direct-read-1m 10\nbench direct-write-1m 20\nbench redirected-read-1m 31\nbench redirected-write-1m 60\n"), nil))
	require.Equal(t, "pool-redirected-read-1m", rows[2].Name)
	require.True(t, rows[2].Missed)
	require.False(t, rows[3].Missed)
	require.NotEmpty(t, rows[4].Problem)
}

// writes records the size of each write.
type writes []int

func (w *writes) Write(p []byte) (int, error) {
	*w = append(*w, len(p))
	return len(p), nil
}

func TestPDUsAreRelayedWhole(t *testing.T) {
	stream := make([]byte, 24+0x1020)
	stream[4], stream[24+4], stream[24+5] = 24, 0x20, 0x10
	var got writes
	require.ErrorIs(t, copyPDUs(&got, iotest.OneByteReader(bytes.NewReader(stream))), io.EOF)
	require.Equal(t, writes{24, 0x1020}, got)
}
