package ft

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/memory"
	"ringo/snapshot"
)

func TestSectionsFollowTheirChanges(t *testing.T) {
	var got replica
	sender := transfer{writer: newWriter(func(_ kind, m []byte) error { return got.apply(m[headerSize:]) })}
	random := rand.New(rand.NewPCG(3, 4))
	all := make([]snapshot.Section, 4)
	for range 500 {
		s := &all[random.IntN(len(all))]
		if s.Payload == nil || random.IntN(4) == 0 {
			s.Payload, s.Name, s.Version = resize(s.Payload, 1+random.IntN(100_000)), "name", random.Uint32N(2)
		}
		for range random.IntN(20) {
			s.Payload[random.IntN(len(s.Payload))]++
		}
		want := all[:3+random.IntN(2)]
		sender.sendSections(want[:2], want[2:])
		sender.writer.flush(kindEnd)
		require.NoError(t, sender.writer.err)
		require.Len(t, got.sections, len(want))
		for i, s := range got.sections {
			require.True(t, s.Schema == want[i].Schema && bytes.Equal(s.Payload, want[i].Payload))
		}
	}
}

type noMemory struct{ Standby }

func (noMemory) Memory(memory.GPA, []byte) error     { return nil }
func (noMemory) ZeroMemory(memory.GPA, uint64) error { return nil }

func TestMalformedRecords(t *testing.T) {
	const largest = "\x80\x80\x80\x08"
	for _, body := range []string{
		"?", "p", "s\x00\x00", "i\x00\x00\x00", "d\x00\x05ab", "d\x80\x20\x01x", "n\xff\x7f", "n\x01s\x00\x02d\x01\x02ab",
		"n\x05s\x00" + largest + "s\x01" + largest + "s\x02" + largest + "s\x03" + largest + "s\x04" + largest,
	} {
		require.ErrorIs(t, (&replica{vm: noMemory{}}).apply([]byte(body)), errRecord, "%q", body)
	}
}
