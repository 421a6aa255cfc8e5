package main

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/drivers/screen"
	"ringo/node/log"
)

func TestPicture(t *testing.T) {
	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	log := []log.Entry{
		{Time: at, Text: "old"},
		{Time: at, Text: strings.Repeat("x", 25), Level: log.LevelError},
		{Time: at, Text: "new\nhere", Level: log.LevelWarn},
	}
	row := func(text string, s screen.Style) screen.Row { return screen.Row{Text: text, Style: s} }
	top := []screen.Row{row("Ringo", screen.Strong), row("  memory", 0), {}}
	end := row(" node1", screen.Status)
	failure := []screen.Row{row("03:04:05 "+strings.Repeat("x", 20), screen.Failure), row("         xxxxx", screen.Failure)}
	warning := []screen.Row{row("03:04:05 new", screen.Warning), row("         here", screen.Warning)}

	whole := append(append(append(top, row("03:04:05 old", 0)), failure...), warning...)
	require.Equal(t, append(whole, screen.Row{}, end), picture(29, 10, "\nRingo\n  memory\n", log, "node1"))
	short := append(append(top[:3:3], failure[1]), warning...)
	require.Equal(t, append(short, end), picture(29, 7, "\nRingo\n  memory\n", log, "node1"))
	for rows := range 5 {
		require.Len(t, picture(5, rows, "\nRingo\n  memory\n", log, "node1"), max(rows, 1))
	}
}
