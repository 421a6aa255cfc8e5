package route

import (
	"bytes"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/memory/budget"
	"ringo/storage/block"
	"ringo/storage/layer"
)

// The model's sectors lie around the ends of spans, two of which share a hash chain.
const (
	modelSector  = span / 4
	modelSectors = 12
	farOffset    = span * spanChains
)

// keptSector is what the model knows of a sector.
type keptSector struct {
	fill     byte
	answered uint64
	lost     bool
}

func TestKeptWritesAgainstAModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		k, model, fill := keptWrites{account: budget.Fixed(MaxKept)}, map[uint64]keptSector{}, byte(0)
		draw := func(t *rapid.T) (offset, length uint64) {
			first := rapid.Uint64Max(modelSectors-1).Draw(t, "first")
			count := rapid.Uint64Range(1, modelSectors-first).Draw(t, "count")
			return rapid.Uint64Max(1).Draw(t, "far")*farOffset + first*modelSector, count * modelSector
		}
		t.Repeat(map[string]func(*rapid.T){
			"write": func(t *rapid.T) {
				offset, length := draw(t)
				b := layer.NewBuffer(length)
				require.True(t, k.reserve(b.Size()))
				fill = fill%0xff + 1
				copy(b.Bytes, bytes.Repeat([]byte{fill}, int(length)))
				k.add(nil, b, b.Bytes, offset)
				for at := offset; at < offset+length; at += modelSector {
					model[at] = keptSector{fill: fill, answered: k.clock}
				}
			},
			"replace": func(t *rapid.T) {
				offset, length := draw(t)
				k.replace(offset, length)
				for at := offset; at < offset+length; at += modelSector {
					delete(model, at)
				}
			},
			"flush": func(t *rapid.T) {
				clock := rapid.Uint64Max(k.clock).Draw(t, "sent")
				k.flushed(clock)
				for at, s := range model {
					if s.answered <= clock && !s.lost {
						delete(model, at)
					}
				}
			},
			"lose": func(*rapid.T) {
				k.loseAll()
				for at, s := range model {
					model[at] = keptSector{s.fill, s.answered, true}
				}
			},
			"read": func(t *rapid.T) {
				offset, length := draw(t)
				data := make([]byte, length)
				k.overlay(&block.Request{Offset: offset, Length: length, Pieces: [][]byte{data[:100], data[100:]}})
				for at := uint64(0); at < length; at += modelSector {
					require.Equal(t, modelSector, bytes.Count(data[at:][:modelSector], []byte{model[offset+at].fill}))
				}
			},
		})
		k.forget(func(*keptWrite) bool { return true })
		require.Zero(t, k.lost)
		require.Zero(t, k.account.Used())
	})
}

func TestAWriteIsNotKeptBeyondTheLimitOrTheAccount(t *testing.T) {
	for _, limit := range []uint64{2 * chargeStep, 2 * MaxKept} {
		k := keptWrites{account: budget.Fixed(limit)}
		require.True(t, k.reserve(min(limit, MaxKept)))
		require.False(t, k.reserve(1))
	}
}

func TestFlushLeavesALaterWriteInsideItsRange(t *testing.T) {
	k := keptWrites{account: budget.Fixed(MaxKept)}
	for _, length := range []uint64{2 * modelSector, modelSector} {
		b := layer.NewBuffer(length)
		require.True(t, k.reserve(b.Size()))
		k.add(nil, b, b.Bytes, 0)
	}
	k.flushed(1)
	require.Len(t, slices.Collect(k.overlapping(0, span)), 1)
	require.Len(t, slices.Collect(k.extentsOf(k.writes[0])), 1)
}

func TestAWriteInTheMiddleKeepsBothEndsOfAnEarlierOne(t *testing.T) {
	k := keptWrites{account: budget.Fixed(MaxKept)}
	write := func(offset uint64, text string) {
		b := layer.NewBuffer(uint64(len(text)))
		require.True(t, k.reserve(b.Size()))
		k.add(nil, b, b.Bytes[:copy(b.Bytes, text)], offset)
	}
	write(0, "aaaaaa")
	write(2, "bb")
	write(5, "cc")
	got := []byte("--------")
	k.overlay(&block.Request{Length: uint64(len(got)), Pieces: [][]byte{got}})
	require.Equal(t, "aabbacc-", string(got))
}
