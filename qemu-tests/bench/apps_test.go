package main

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/qemu-tests/apps"
)

func TestAppCosts(t *testing.T) {
	first := apps.Load{App: apps.Redis, Connections: 1, Transactions: 10}
	s, want := appSetup{loads: []apps.Load{first, {}}}, map[apps.Load]appCost{first: {ticks: 50, exits: 2}}
	own, err := markedSamples([]byte(`
ringo-metrics {"event":"mark","ticks":100,"idle":10,"exits":{"hlt":5}}
ringo-metrics {"event":"mark","ticks":700,"idle":110,"exits":{"hlt":15,"kick":7,"stage2":10}}
`))
	require.NoError(t, err)
	require.Equal(t, want, s.costs(own))
	hung := fmt.Appendln(nil, apps.Sample{Busy: 1, Exits: 1}, apps.Sample{Busy: 501, Exits: 21}, apps.Sample{Busy: 600})
	require.Equal(t, want, s.costs(apps.Samples(hung)))
}

func TestAppRows(t *testing.T) {
	own, bare := appCost{150, 3}, appCost{ticks: 100}
	rows := appRows("a", own, bare, appCost{200, 2})
	require.Equal(t, []float64{0.5, 1.5}, []float64{*rows[0].Ratio, *rows[1].Ratio})
	require.Equal(t, []bool{false, true}, []bool{rows[0].Missed, rows[1].Missed})
	rows = appRows("a", own, bare, appCost{})
	require.Nil(t, rows[0].Ratio)
	require.NotEmpty(t, rows[len(rows)-1].Problem)
}
