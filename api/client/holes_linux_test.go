package client

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/sparse"
)

func TestHolesOfAFile(t *testing.T) {
	const size = 1 << 30
	f := fileWith(t, nil)
	_, err := f.WriteAt([]byte("x"), size/2)
	require.NoError(t, err)
	require.NoError(t, f.Truncate(size))
	// encode reads 8 MiB at most, and says how far that has got.
	encode := func() (done uint64, err error) {
		d := sparse.NewDecoder(sparse.NewEncoder(withHoles(f), 0, size, 8<<20), size)
		err = sparse.Copy(d, make([]byte, 4096), func(zeroes uint64, data []byte) error {
			if len(data) > 0 {
				require.EqualValues(t, size/2, done)
			}
			done += zeroes + uint64(len(data))
			return nil
		})
		return done, err
	}
	done, err := encode()
	require.NoError(t, err)
	require.EqualValues(t, size, done)
	position, err := f.Seek(0, io.SeekCurrent)
	require.NoError(t, err)
	require.Zero(t, position)

	require.NoError(t, f.Truncate(size-1))
	_, err = encode()
	require.ErrorIs(t, err, io.ErrUnexpectedEOF, "what was cut off is no hole")
}

// TestDownloadsHaveHoles, also those from a node that sends all zeroes.
func TestDownloadsHaveHoles(t *testing.T) {
	n, f := &oneVolume{content: append(make([]byte, 4<<20), 1)}, fileWith(t, nil)
	require.NoError(t, n.client().DownloadFile(t.Context(), "main/x", f, nil))
	start, _ := withHoles(f).(sparse.Mapped).NextData(0)
	require.EqualValues(t, 4<<20, start)
}
