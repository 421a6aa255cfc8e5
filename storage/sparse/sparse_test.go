package sparse

import (
	"bytes"
	"io"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
)

// island is a file with data in one range. It counts what is read of it.
type island struct {
	size, at uint64
	data     []byte
	read     int
}

func (f *island) NextData(at uint64) (start, length uint64) {
	if end := f.at + uint64(len(f.data)); at < end {
		return max(at, f.at), end - max(at, f.at)
	}
	return f.size, 0
}

func (f *island) ReadAt(p []byte, off int64) (int, error) {
	if uint64(off) >= f.size {
		return 0, io.EOF
	}
	for i := range p {
		p[i] = 0
		if uint64(off)+uint64(i)-f.at < uint64(len(f.data)) {
			p[i] = f.data[uint64(off)+uint64(i)-f.at]
		}
	}
	f.read += len(p)
	return len(p), nil
}

func TestFormatAndCostOfHoles(t *testing.T) {
	f := &island{size: 1 << 40, at: 1 << 32, data: []byte("abc")}
	stream, err := io.ReadAll(NewEncoder(f, 0, f.size, 10))
	require.NoError(t, err)
	require.Equal(t, "\x00\x00\x00\x01\x00\x00\x00\x00"+"\x00\x00\x00\x00"+
		"\x00\x00\x00\x00\x00\x00\x00\x00"+"\x00\x00\x00\x03abc"+
		"\x00\x00\x00\xfe\xff\xff\xff\xfd"+"\x00\x00\x00\x00", string(stream))
	require.Equal(t, 3, f.read)

	_, err = io.ReadAll(NewEncoder(f, 0, f.size+1, 10))
	require.ErrorIs(t, err, io.ErrUnexpectedEOF, "what a file lacks is no hole")
}

func TestRoundTripInParts(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 50 {
		file, marks := make([]byte, 1+random.IntN(3*readSize)), random.IntN(8)
		for range marks {
			file[random.IntN(len(file))] = 1
		}
		size, sent := uint64(len(file)), 0
		var got []byte
		for len(got) < len(file) {
			limit := 1 + random.Uint64N(2*readSize)
			stream, err := io.ReadAll(NewEncoder(bytes.NewReader(file), uint64(len(got)), size, limit))
			require.NoError(t, err)
			part, err := io.ReadAll(NewDecoder(iotest.DataErrReader(iotest.HalfReader(bytes.NewReader(stream))), size-uint64(len(got))))
			require.NoError(t, err)
			require.Len(t, part, min(int(limit), len(file)-len(got)))
			got, sent = append(got, part...), sent+len(stream)
		}
		require.True(t, bytes.Equal(file, got))
		require.Less(t, sent, marks*blockSize+1024)
	}
}

func TestInvalidStreams(t *testing.T) {
	record := func(zeroes uint64, data string) string {
		var b strings.Builder
		require.NoError(t, WriteRecord(&b, zeroes, []byte(data)))
		return b.String()
	}
	for stream, want := range map[string]error{
		record(7, "abc"):                   nil,
		record(8, "abc"):                   ErrRecord,
		record(5, "") + record(6, ""):      ErrRecord,
		record(math.MaxUint64, "ab"):       ErrRecord,
		strings.Repeat("\x00", headerSize): ErrRecord,
		record(1, "abc")[:headerSize-1]:    io.ErrUnexpectedEOF,
		record(1, "abc")[:headerSize]:      io.ErrUnexpectedEOF,
		record(1, "abc")[:headerSize+2]:    io.ErrUnexpectedEOF,
	} {
		err := Copy(NewDecoder(strings.NewReader(stream), 10), make([]byte, 2), func(uint64, []byte) error { return nil })
		require.ErrorIs(t, err, want, "%q", stream)
	}
}

func TestSkipZeroesInWholeUnits(t *testing.T) {
	var stream bytes.Buffer
	require.NoError(t, WriteRecord(&stream, 25, []byte("x")))
	f := &island{size: 100, at: 28, data: []byte("x")}
	for _, r := range []io.Reader{NewDecoder(&stream, 26), io.NewSectionReader(f, 3, 26)} {
		require.EqualValues(t, 20, SkipZeroes(r, 10))
		require.Zero(t, SkipZeroes(r, 10))
		rest, err := io.ReadAll(r)
		require.NoError(t, err)
		require.Equal(t, "\x00\x00\x00\x00\x00x", string(rest))
		require.Zero(t, SkipZeroes(r, 1), "behind the end")
	}
}
