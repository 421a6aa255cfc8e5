package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/qemu-tests/peer"
)

func TestControllersAreHeldAgainstThePeer(t *testing.T) {
	const nvme, ahci = "emulated-nvme-read", "emulated-ahci-read"
	figures, err := figuresOf(map[string]peer.Part{
		nvme: {Console: []byte("bench " + nvme + " 1000\n")}, ahci: {Console: []byte("FAIL\n")},
	}, wanted{controllers: true})
	require.ErrorContains(t, err, "no row "+ahci)
	rows := []Row{newRow(nvme, unitTicks, 501), newRow(ahci, unitTicks, 501)}
	hold(rows, figures.controllerBudgets(), figures)
	require.Equal(t, []any{true, 500.0, 250.0}, []any{rows[0].Missed, *rows[0].Must, *rows[0].Aim})
	require.Nil(t, rows[1].Must)
}
