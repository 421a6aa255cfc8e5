package main

import (
	"errors"
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

const diskConsole = `
ringo-metrics {"event":"start","ticks":1000,"idle":100,"free":9,"memory":9,"tables":9,"vm":"linux"}
RINGO-GUEST-UP cpus=1 mem=157964kB clocksource=kvm-clock
bench disk-read-1 25055
ringo-metrics {"event":"end","ticks":9000,"idle":600,"free":9,"memory":0,"tables":0,"vm":"linux","guest":5000,"host":9,"exits":{"hlt":8,"stage2":32}}
`

func TestDiskCost(t *testing.T) {
	c, err := diskCostOf([]byte(diskConsole), nil)
	require.NoError(t, err)
	require.Equal(t, diskCost{host: 9000 - 1000 - 500 - 5000, busy: 9000 - 1000 - 500, exits: 40, read: 25055}, c)

	_, err = diskCostOf([]byte(diskConsole[:200]), errors.New("step 1 of 1 never appeared"))
	require.ErrorIs(t, err, ErrSilent)
	require.ErrorContains(t, err, "never appeared")
}

func TestDiskRows(t *testing.T) {
	rows := diskRows("d", diskCost{host: 1e6, exits: 100}, diskCost{host: 1e6 + 5*diskReads, exits: 100 + 3*diskReads, read: 9}, nil)
	require.Equal(t, map[string]float64{"d": 5, "d: whole": 9, "d: exits": 3}, values(rows))
	require.Equal(t, failed(ErrSilent, "d"), diskRows("d", diskCost{}, diskCost{}, ErrSilent))
}

func TestBusyRead(t *testing.T) {
	ticks, err := busyRead([]byte("bench disk-read-1 25055\nbench disk-busy-1 13000\n"), nil)
	require.NoError(t, err)
	require.EqualValues(t, 13000, ticks)
	_, err = busyRead([]byte("bench disk-read-1 25055\n"), nil)
	require.ErrorIs(t, err, ErrSilent)
}

func TestBesideBare(t *testing.T) {
	rows := besideBare("d", 1400, 1000, nil)
	require.Equal(t, map[string]float64{"d: whole": 1400, "d: bare": 1000}, values(rows))
	require.Equal(t, []float64{1500, 1150}, []float64{*rows[0].Must, math.Round(*rows[0].Aim)})
	require.False(t, rows[0].Missed)
	require.True(t, besideBare("d", 1501, 1000, nil)[0].Missed)
	require.Len(t, besideBare("d", 0, 0, ErrSilent), 2)
}

func TestWholeRow(t *testing.T) {
	require.Equal(t, map[string]float64{"d: whole": 14}, values([]Row{wholeRow("d", 14, nil)}))
	require.Equal(t, failed(ErrSilent, "d: whole")[0], wholeRow("d", 14, ErrSilent))
}

func TestChoose(t *testing.T) {
	some, err := choose(emulators["qemu"], true, "disks,exits")
	require.NoError(t, err)
	require.Len(t, some, 2)
	require.Equal(t, "exits", some[0].name, "in the report's order")

	all, err := choose(emulators["qemu"], false, "")
	require.NoError(t, err)
	require.Len(t, all, len(parts)-2, "without density and site")

	_, err = choose(emulators["bochs"], false, "disks")
	require.ErrorContains(t, err, `no part "disks"`)
	require.ErrorContains(t, err, "footprint")
}
