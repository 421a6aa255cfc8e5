package console

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
)

func TestIOTable(t *testing.T) {
	disk := traffic{name: "disk 0", disk: true, reads: block.Count{Requests: 3, Bytes: 9999}, writes: block.Count{Requests: 1, Bytes: 10_000}}
	nic := traffic{name: "nic 0", nic: true, sent: 5, received: 60, dropped: 7}
	sum := traffic{name: "web"}
	for range 2 {
		sum.add(&disk)
		sum.add(&nic)
	}
	require.Equal(t, `CARD    READS  READ  WRITES  WRITTEN  SENT  RECEIVED  DROPPED
disk 0  3      9999  1       9K       -     -         -
nic 0   -      -     -       -        5     60        7
web     6      19K   2       19K      10    120       14
READ and WRITTEN are bytes; SENT, RECEIVED and DROPPED are frames.
`, ioTable("CARD", []traffic{disk, nic, sum}))
	require.Empty(t, ioTable("CARD", nil))
	require.Equal(t, "15E", amount(1<<64-1))
}
