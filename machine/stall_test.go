package machine

import (
	"encoding/binary"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/devices/diskio/diskiotest"
	"ringo/devices/pvscsi"
	"ringo/devices/scsi"
	"ringo/memory"
)

// oneStall does what the stall of hv does: any End ends it, whoever has begun it.
type oneStall struct{ active bool }

func (s *oneStall) Begin()         { s.active = true }
func (s *oneStall) BeginNow()      { s.active = true }
func (s *oneStall) End()           { s.active = false }
func (s *oneStall) IsActive() bool { return s.active }

// The guest takes a PVSCSI reset for complete as soon as it runs, and then reuses the buffers and writes the same blocks.
func TestAnotherDiskDoesNotEndTheStallOfAReset(t *testing.T) {
	const state, requests, completions, data memory.GPA = 1 << 12, 2 << 12, 3 << 12, 4 << 12
	const setUpRings, resetDevice, kick = 3, 5, 0x4018
	le := binary.LittleEndian

	slow := diskiotest.NewDisk(1<<20, 512)
	slow.Stall, slow.Deaf = true, true
	bus, err := scsi.NewBus([]scsi.Config{{Disk: slow}})
	require.NoError(t, err)
	stall := &oneStall{}
	c := Config{stalls: &sharedStall{stall: stall}}
	g := diskiotest.NewGuest(t)
	g.Plug(pvscsi.New(g.Host, pvscsi.Config{Name: "scsi0", Bus: bus, Stall: c.stalls.owner(1)}))
	defer slow.Release()
	command := func(code uint64, arguments []byte) {
		g.Store(g.BAR(0), 4, code)
		for word := range slices.Chunk(arguments, 4) {
			g.Store(g.BAR(0)+4, 4, uint64(le.Uint32(word)))
		}
	}
	command(setUpRings, []byte{0: 1, 4: 1, 8: byte(state >> 12), 16: byte(requests >> 12), 272: byte(completions >> 12), 527: 0})

	write := make([]byte, 128)
	le.PutUint64(write[8:], uint64(data))
	le.PutUint64(write[16:], 512)
	copy(write[40:], []byte{0: 0x2A, 8: 1})
	g.Put(requests, slices.Repeat(write, 2)) // the first one gets the unit's attention
	g.Put(state, []byte{2})
	g.Store(g.BAR(0)+kick, 4, 0)
	command(resetDevice, make([]byte, 12))
	require.True(t, stall.IsActive())

	other := c.policy(&Disk{TimesOut: true})
	other.Released() // a held request of another disk has succeeded
	require.True(t, stall.IsActive(), "the write can still land")
}
