package main

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/qemu-tests/peer"
	"ringo/qemu-tests/tiny"
)

// seconds makes a node's console. Each second has 100 busy ticks beside those that it is given.
type seconds struct {
	now     metrics
	console []byte
}

func (s *seconds) pass(busy uint64) {
	s.now.Event, s.now.Ticks, s.now.Idle = eventPaging, s.now.Ticks+1e9, s.now.Idle+1e9-busy-100
	line, _ := json.Marshal(s.now)
	s.console = fmt.Appendf(s.console, "\nringo-metrics %s\n", line)
}

func TestFaultsMustBeConfirmedByCounters(t *testing.T) {
	run := func(faults int, compressed uint64) (peerFigures, error) {
		var s seconds
		s.pass(0)
		s.now.Paging.Swapped, s.now.Paging.Compressed = 4000*pageBytes, compressed
		s.pass(4000 * 30)
		s.pass(0)
		s.pass(0)
		s.console = fmt.Appendf(s.console, "%s\nbench refault-rest 500\nbench refault-count %d\nbench refault 9999\n", tiny.PagingTouches, faults)
		s.now.Paging.Swapped, s.now.Paging.Refaulted = 2000*pageBytes, 2000*pageBytes
		s.pass(2000*20 + 500)
		return swapTier.ofRingo(s.console)
	}
	ours, err := run(2000, 0)
	require.NoError(t, err)
	rows := swapTier.beside(ours, peerFigures{rowSwapped: 19}, nil)
	require.Equal(t, []any{20.0, true, 30.0}, []any{rows[0].Value, rows[0].Missed, ours[rowCompress]})

	_, err = run(3000, 0)
	require.ErrorContains(t, err, "has seen 3000 faults; its host has evicted 4000 pages and loaded 2000")
	_, err = run(2000, 100*pageBytes)
	require.ErrorContains(t, err, "100 were in another tier")
	_, err = swapTier.ofPeer(peer.Part{Console: []byte("bench refault-count 2000\n")})
	require.ErrorContains(t, err, "loaded 0")
}

func TestScansAreToldFromOtherWork(t *testing.T) {
	var s seconds
	s.now.Paging.Assigned, s.now.Paging.ActiveLarge = 2<<30, 2<<30
	for i := range allSmall + scanWindow + 1 {
		s.pass(map[int]uint64{0: 2e7}[i%scanSeconds] + map[int]uint64{20: 5e7}[i])
	}
	rows := scanRows(s.console, nil)
	require.Equal(t, []float64{0.2, 1e7}, []float64{rows[0].Value, rows[1].Value})
	require.Equal(t, "2048 MiB of 2048 are in large pages", rows[2].Problem)
}
