package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	qemutests "ringo/qemu-tests"
)

// migrations measures how long a VM stands still that goes to another node, and how well
// the link is used.
func (l *lab) migrations(ctx context.Context) []Row {
	return migrationRows(l.run(ctx, qemutests.Case{
		Name: "bench-migration", About: "downtime of a migration", Timeout: 3 * time.Minute, Memory: "1G",
		Image: "ringo-test", Append: "seed=1 test=migration",
		Script: qemutests.Expect("verdict: "), Exit: qemutests.Killed,
	}))
}

// migrationRows reads the test image's lines, which are in nanoseconds and in thousandths.
func migrationRows(console []byte, failure error) []Row {
	all, err := exitRows(console)
	var rows []Row
	for _, r := range []struct {
		name, unit string
		value      func(float64) float64
	}{
		{"migrate-idle", unitMillis, func(ns float64) float64 { return ns / million }},
		{"migrate-busy", unitMillis, func(ns float64) float64 { return ns / million }},
		{"migrate-link-unused", unitPercent, func(thousandths float64) float64 { return thousandths / 10 }},
	} {
		i := slices.IndexFunc(all, func(o Row) bool { return o.Name == r.name })
		if i < 0 {
			rows = append(rows, failed(errors.Join(fmt.Errorf("%w: no row %s", ErrSilent, r.name), err, failure), r.name)...)
			continue
		}
		rows = append(rows, newRow(r.name, r.unit, r.value(all[i].Value)))
	}
	return rows
}
