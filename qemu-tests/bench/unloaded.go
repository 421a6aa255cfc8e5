package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringo/api/client"
	v1 "ringo/api/v1"
	qemutests "ringo/qemu-tests"
)

const (
	timedLists  = 41
	timedScrubs = 5
)

// unloaded measures management on a node whose guests are off, in real time. Yielding to guests should cost nothing
// there.
func (l *lab) unloaded(ctx context.Context) (rows []Row) {
	for _, cpus := range []int{1, 2} {
		name := fmt.Sprintf("unloaded-%d-cpu", cpus)
		if !l.rows.MatchString(name) {
			continue
		}
		var list, show, scrub time.Duration
		c := managedNode("bench-"+name, cpus)
		c.Manage = func(ctx context.Context, nodes []*qemutests.Managed) (err error) {
			m := management{node: nodes[0]}
			if err = errors.Join(m.node.AwaitAPI(ctx), m.makePool(ctx)); err != nil {
				return err
			}
			if list, err = medianTime(ctx, timedLists, m.timeList); err != nil {
				return err
			}
			if show, err = medianTime(ctx, timedLists, m.timeShow); err != nil {
				return err
			}
			scrub, err = medianTime(ctx, timedScrubs, m.timeScrub)
			return err
		}
		if _, err := l.runAsItIs(ctx, c); err != nil {
			rows = append(rows, failed(err, name)...)
			continue
		}
		rows = append(rows,
			newRow(name+": list", unitMillis, list.Seconds()*1e3),
			newRow(name+": show", unitMillis, show.Seconds()*1e3),
			newRow(name+": scrub", unitMillis, scrub.Seconds()*1e3))
	}
	return rows
}

func medianTime(ctx context.Context, count int, timed func(context.Context) (time.Duration, error)) (time.Duration, error) {
	var times []time.Duration
	for range count {
		took, err := timed(ctx)
		if err != nil {
			return 0, err
		}
		times = append(times, took)
	}
	slices.Sort(times)
	return times[count/2], nil
}

func (m *management) timeList(ctx context.Context) (time.Duration, error) {
	began := time.Now()
	_, err := client.Get[[]v1.VM](ctx, m.node.Client, "/v1/vms")
	return time.Since(began), err
}

func (m *management) timeShow(ctx context.Context) (time.Duration, error) {
	began := time.Now()
	_, err := client.Get[v1.VMDetails](ctx, m.node.Client, "/v1/vms/linux")
	return time.Since(began), err
}

// timeScrub returns the time until the node reports the end of a scrub.
func (m *management) timeScrub(ctx context.Context) (time.Duration, error) {
	began := time.Now()
	if _, err := m.node.Pools().Scrub(ctx, "main", v1.ScrubRequest{}); err != nil {
		return 0, err
	}
	for {
		time.Sleep(25 * time.Millisecond)
		p, err := m.node.Pools().Get(ctx, "main")
		if err != nil || p.Integrity.Scrub.State == v1.ScrubDone {
			return time.Since(began), err
		}
	}
}
