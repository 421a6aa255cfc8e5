package selftest

import (
	"slices"
	"strings"
)

// Row is a row of a screen, with the status of the finding that it belongs to.
type Row struct {
	Text   string
	Status Status
}

// Pages lays a report of ASCII out for a screen. Long lines are wrapped, never cut.
func Pages(report string, columns, rows int) [][]Row {
	var all []Row
	indent := strings.Repeat(" ", min(textColumn, columns/2))
	for line := range strings.Lines(report) {
		line, status := strings.TrimRight(line, " \n"), statusOf(line)
		for len(line) > columns {
			cut := strings.LastIndexByte(line[:columns+1], ' ')
			if cut <= len(indent) {
				cut = columns
			}
			all, line = append(all, Row{line[:cut], status}), indent+strings.TrimLeft(line[cut:], " ")
		}
		all = append(all, Row{line, status})
	}
	return slices.Collect(slices.Chunk(all, max(rows, 1)))
}

func statusOf(line string) Status {
	for s := Warning; s <= Failed; s++ {
		if strings.HasPrefix(line, "  "+s.String()+" ") {
			return s
		}
	}
	return Passed
}
