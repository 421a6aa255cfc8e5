package hydrate

import (
	"bytes"
	_ "embed"
	"encoding/binary"
	"hash/crc32"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/disktest"
	"ringo/storage/ram"
)

// golden is a map of version 1 for a volume of goldenSize, with the segments of goldenRuns present.
//
//go:embed testdata/map-1
var golden []byte

const goldenSize = 8<<30 + 512

var goldenRuns = []run{{0, 1}, {63, 130}, {4031, 4034}, {32768, 32769}}

func load(content []byte) (*segmentMap, error) {
	disk := ram.NewBytes(content, false)
	h, err := ReadHeader(disk)
	if err != nil {
		return nil, err
	}
	return loadMap(disk, h)
}

func TestTheGoldenMapIsWhatThisReleaseWritesAndReads(t *testing.T) {
	content, err := NewMap(goldenSize, []byte(`{"backup":"web"}`))
	require.NoError(t, err)
	written, err := load(content)
	require.NoError(t, err)
	for _, r := range goldenRuns {
		written.add(r)
	}
	require.NoError(t, written.commit(t.Context(), disktest.NewSparse(goldenSize)))
	require.True(t, bytes.Equal(golden, content), "the format has changed")

	read, err := load(golden)
	require.NoError(t, err)
	require.Equal(t, Header{Size: goldenSize, Segment: 256 << 10, Label: []byte(`{"backup":"web"}`)}, read.Header)
	require.EqualValues(t, 72, read.count.Load())
	for _, r := range goldenRuns {
		require.True(t, read.stored.all(r))
	}
}

func TestADamagedMapIsRefused(t *testing.T) {
	resealed := func(at int, value uint32) func([]byte) {
		return func(m []byte) {
			binary.LittleEndian.PutUint32(m[at:], value)
			binary.LittleEndian.PutUint32(m[checksumAt:], crc32.Checksum(m[versionAt:pageSize], castagnoli))
		}
	}
	for name, damage := range map[string]func([]byte){
		"a bit of the header": func(m []byte) { m[sizeAt]++ },
		"a bit of a record":   func(m []byte) { m[pageSize+700] ^= 1 },
		"a lost page":         func(m []byte) { clear(m[2*pageSize:]) },
		"a misplaced record":  func(m []byte) { copy(m[pageSize:], m[pageSize+recordSize:][:recordSize]) },
		"no segment size":     resealed(segmentAt, 0),
		"a long label":        resealed(labelLengthAt, pageSize),
		"bits beyond the end": resealed(sizeAt, 0),
	} {
		content := bytes.Clone(golden)
		damage(content)
		_, err := load(content)
		require.ErrorIs(t, err, ErrBadMap, name)
	}
	content := bytes.Clone(golden)
	resealed(versionAt, 2)(content)
	_, err := load(content)
	require.ErrorContains(t, err, "version 2")

	h, _ := ReadHeader(ram.NewBytes(golden, true))
	_, err = Open(Config{Volume: disktest.NewSparse(goldenSize + 512), Map: ram.NewBytes(golden, true), Header: h})
	require.ErrorIs(t, err, ErrBadMap, "the volume has another size")
}

func TestTheMapOfAnyVolumeIsSmall(t *testing.T) {
	for _, size := range []uint64{512, 4 << 40, 4<<40 + 512, MaxSize} {
		content, err := NewMap(size, nil)
		require.NoError(t, err)
		require.Less(t, len(content), 2100<<10)
	}
	_, err := NewMap(MaxSize+512, nil)
	require.ErrorContains(t, err, "size")
	_, err = NewMap(512, make([]byte, MaxLabel+1))
	require.ErrorContains(t, err, "label")
}
