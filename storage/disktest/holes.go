package disktest

import (
	"bytes"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
)

// Data gives the start and the end of each range that NextData calls data. Adjacent ranges
// are joined.
func Data(t require.TestingT, d block.Disk) (list [][2]uint64) {
	info := d.Info()
	for at := uint64(0); ; {
		start, length := d.NextData(at)
		if length == 0 {
			require.Equal(t, info.Size, start)
			return list
		}
		require.True(t, start >= at && start+length <= info.Size && (start|length)%uint64(info.Sector) == 0,
			"%d bytes at %d, from %d on", length, start, at)
		if len(list) == 0 || start > at {
			list = append(list, [2]uint64{start})
		}
		at = start + length
		list[len(list)-1][1] = at
	}
}

// holesAreZeroes reads what is not called data.
func holesAreZeroes(t require.TestingT, d block.Disk) {
	at, size := uint64(0), d.Info().Size
	for _, data := range append(Data(t, d), [2]uint64{size, size}) {
		hole := make([]byte, data[0]-at)
		require.NoError(t, block.ReadAt(d, hole, at))
		require.Empty(t, bytes.Trim(hole, "\x00"), "the hole at %d", at)
		at = data[1]
	}
}
