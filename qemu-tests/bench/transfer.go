package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	qemutests "ringo/qemu-tests"
	"ringo/qemu-tests/bench/internal/trace"
)

// transferAim is the part of Linux's cost that a migrated MiB aims at.
const transferAim = 0.6

// transferPasses is how often each VM's migration is counted. One migration may differ from the next by the
// cost of 10 MiB.
const transferPasses = 3

// sides are the figures of the source and of the destination.
var sides = []string{"send-mib", "receive-mib"}

func transferOn(k link) string { return fmt.Sprint("migrate-", k.mtu) }

// transfers measures migrations between two nodes, with TLS and TCP.
func (l *lab) transfers(ctx context.Context) (rows []Row) {
	for _, k := range links {
		prefix := transferOn(k) + "-"
		if slices.ContainsFunc(sides, func(s string) bool { return l.rows.MatchString(prefix + s) }) {
			own, linux := l.transferCosts(ctx, k)
			for _, side := range sides {
				rows = append(rows, besideLinux(prefix+side, side, own, linux, transferAim)...)
			}
		}
	}
	return append(rows, l.transferTimes(ctx)...)
}

func (l *lab) transferCosts(ctx context.Context, k link) (own figures, linux *figures) {
	remove, err := k.connect(2)
	if err != nil {
		return figures{err: err}, nil
	}
	defer remove()
	own.rows, own.err = l.migratedMiB(ctx, k)
	if l.alone {
		return own, nil
	}
	received := make(chan figures)
	go func() { received <- l.figures(ctx, k.linuxRun(transferOn(k)+"-2", 2, "job=tls-receive")) }()
	a, b := l.figures(ctx, k.linuxRun(transferOn(k), 1, "job=tls-send")), <-received
	return own, &figures{append(a.rows, b.rows...), errors.Join(a.err, b.err)}
}

// migratedMiB returns the instructions by which a full VM is dearer than an empty one, as QEMU
// counts them for each node.
func (l *lab) migratedMiB(ctx context.Context, k link) (rows []Row, err error) {
	folder, err := os.MkdirTemp("", "bench")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(folder)
	name := "bench-" + transferOn(k)
	run := k.twoNodes(name, true, func(ctx context.Context, nodes []*qemutests.Managed) error {
		var monitors []*trace.Monitor
		for _, side := range sides {
			m, err := trace.Dial(ctx, filepath.Join(folder, side))
			if err != nil {
				return err
			}
			defer m.Close()
			monitors = append(monitors, m)
		}
		more := make([]float64, len(sides))
		for i, t := range append([]traveller{warmVM}, slices.Repeat([]traveller{emptyVM, fullVM}, transferPasses)...) {
			sign := map[traveller]float64{emptyVM: -1, fullVM: 1}[t]
			t.number = i
			cost, err := t.cost(ctx, nodes[0], l.console(name), monitors)
			if err == nil {
				err = t.remove(ctx, nodes[1])
			}
			if err != nil {
				return fmt.Errorf("VM %s: %w", t.vm(), err)
			}
			for side := range more {
				more[side] += sign * cost[side]
			}
		}
		for i, side := range sides {
			rows = append(rows, newRow(side, unitTicks, math.Round(more[i]/float64(transferPasses*(fullVM.filled-emptyVM.filled)))))
		}
		return nil
	})
	for i, side := range sides {
		run = withArgs(run, i, "-qmp", "unix:"+filepath.Join(folder, side)+",server=on,wait=off")
	}
	_, err = l.run(ctx, run)
	return rows, err
}

// cost is how many instructions each machine executes for the VM's migration.
func (t traveller) cost(ctx context.Context, source *qemutests.Managed, console string, monitors []*trace.Monitor) ([]float64, error) {
	if err := t.start(ctx, source); err != nil {
		return nil, err
	}
	var errs []error
	cost := make([]float64, len(monitors))
	count := func() { // the second call leaves the difference
		for i, m := range monitors {
			n, err := m.Instructions()
			cost[i], errs = float64(n)-cost[i], append(errs, err)
		}
	}
	count()
	_, err := t.migrate(ctx, source, console, count)
	return cost, errors.Join(append(errs, err)...)
}

// transferTimes measures whole migrations in real time: two emulators that count instructions
// have no common clock.
func (l *lab) transferTimes(ctx context.Context) (rows []Row) {
	const name = "bench-migrate-nodes"
	rowsOf := func(t traveller) []string {
		return []string{"migrate-nodes-" + t.name + "-downtime", "migrate-nodes-" + t.name + "-total"}
	}
	chosen := slices.DeleteFunc([]traveller{idleVM, busyVM}, func(t traveller) bool { return !slices.ContainsFunc(rowsOf(t), l.rows.MatchString) })
	if len(chosen) == 0 {
		return nil
	}
	k := links[len(links)-1]
	remove, err := k.connect(2)
	if err == nil {
		defer remove()
		_, err = l.runAsItIs(ctx, k.twoNodes(name, false, func(ctx context.Context, nodes []*qemutests.Managed) error {
			for _, t := range append([]traveller{warmVM}, chosen...) {
				if err := t.start(ctx, nodes[0]); err != nil {
					return err
				}
				j, err := t.migrate(ctx, nodes[0], l.console(name), func() {})
				if err != nil {
					return err
				}
				if t != warmVM {
					rows = append(rows, newRow(rowsOf(t)[0], unitMillis, float64(j.downtime)/million), newRow(rowsOf(t)[1], unitMillis, float64(j.total)/million))
				}
			}
			return nil
		}))
	}
	for _, t := range chosen[len(rows)/2:] {
		rows = append(rows, failed(errors.Join(ErrSilent, err), rowsOf(t)...)...)
	}
	return rows
}

// transferProfiles are the two sides of a migration.
func transferProfiles(all map[string]profiled) {
	for _, k := range links {
		for i, side := range sides {
			all[transferOn(k)+"-"+side] = profiled{
				ready: "VM " + idleVM.name + ": migrates to", rest: 2 * time.Second, bytes: longProfile / 2, node: i,
				start: func(_ context.Context, l *lab) (qemutests.Case, func(), error) {
					remove, err := k.connect(2)
					return k.twoNodes(profileRun, true, func(ctx context.Context, nodes []*qemutests.Managed) error {
						if err := idleVM.start(ctx, nodes[0]); err != nil {
							return err
						}
						_, err := idleVM.migrate(ctx, nodes[0], l.console(profileRun), func() {})
						return err
					}), remove, err
				},
			}
		}
	}
}
