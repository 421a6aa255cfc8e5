package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/qemu-tests/peer"
)

func TestPeerFigures(t *testing.T) {
	console := strings.Join([]string{
		"bench cpuid 2758", "bench port-read 4977", peer.Result{Job: jobExits}.String(),
		"bench port-read 4980", peer.Result{Job: jobUART}.String(),
		"firmware tsc=0000000000010000", peer.Result{Job: jobEntry, Exits: 100}.String(),
		"RINGO-INIT tsc=0000000020010000", peer.Result{Job: jobBoot, Exits: 25100, Memory: 3 << 20}.String(),
	}, "\r\n")
	parts, err := peer.Parts([]byte(console))
	require.NoError(t, err)
	figures, err := figuresOf(parts, wanted{exits: true, linux: true})
	require.NoError(t, err)
	require.Equal(t, peerFigures{
		"cpuid": 2758, "port-read": 4977, "port-read-uart": 4980,
		"linux-boot": 0x20000000 / million, "linux-boot-exits": 25000, "vm-memory": 3072,
	}, figures)

	delete(parts, jobEntry)
	_, err = figuresOf(parts, wanted{exits: true})
	require.NoError(t, err)
	figures, err = figuresOf(parts, wanted{exits: true, linux: true})
	require.ErrorContains(t, err, "the peer's job entry")
	require.EqualValues(t, 2758, figures["cpuid"], "what there is counts")

	parts[jobExits] = peer.Part{Problem: "QEMU ended with: exit status 3"}
	_, err = figuresOf(parts, wanted{exits: true})
	require.ErrorContains(t, err, "the peer's job exits: QEMU ended with: exit status 3")
}
