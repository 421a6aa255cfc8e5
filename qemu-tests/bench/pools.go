package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	qemutests "ringo/qemu-tests"
	"ringo/qemu-tests/pathspeed"
)

// What a redirected or mirrored request may take, on all nodes together, in direct ones. One that
// goes to another node may take the cost of the cipher on both sides as well.
const (
	detourMust = 3
	detourAim  = 2.2
)

func poolsOn(k link) string { return fmt.Sprint("pool-", k.mtu) }

// poolLoads are the loads by volume.
type poolLoads map[string][]string

// poolLoadsOf returns the loads whose rows are chosen, and for each the direct one. Of mirrors only
// writes are measured.
func poolLoadsOf(k link, chosen func(row string) bool) poolLoads {
	all := poolLoads{}
	for _, load := range pathspeed.Loads {
		some := false
		for _, volume := range slices.Backward(pathspeed.Volumes) {
			mirror := volume == pathspeed.OnArrays || volume == pathspeed.OnNodes
			if chosen(poolsOn(k)+"-"+volume+"-"+load.Name) && (load.Write || !mirror) || volume == pathspeed.Direct && some {
				all[volume], some = append(all[volume], load.Name), true
			}
		}
	}
	return all
}

// pools measures requests to volumes of cluster pools, between two nodes.
func (l *lab) pools(ctx context.Context) (rows []Row) {
	for _, k := range links {
		loads := poolLoadsOf(k, l.rows.MatchString)
		if len(loads) == 0 {
			continue
		}
		nodes, stop, err := l.startPools(k, loads, "")
		f := figures{err: err}
		if err == nil {
			end := l.accompany(ctx, nodes[1])
			f = l.figures(ctx, nodes[0])
			end()
			stop()
		}
		rows = append(rows, poolRows(poolsOn(k), loads, f)...)
	}
	return rows
}

// cipherOf returns the name of the cipher's row for a load on a volume; "" if its data stays on one node.
func cipherOf(volume, load string) string {
	if volume != pathspeed.Redirected && volume != pathspeed.OnNodes {
		return ""
	}
	i := slices.IndexFunc(pathspeed.Loads, func(l pathspeed.Load) bool { return l.Name == load })
	return pathspeed.CipherRow(pathspeed.Loads[i].Size)
}

func poolRows(prefix string, loads poolLoads, f figures) (rows []Row) {
	for _, size := range []int{pathspeed.Page, pathspeed.MiB} {
		if ticks, err := f.of(pathspeed.CipherRow(size)); err == nil { // else the rows that need it fail
			rows = append(rows, newRow(prefix+"-"+pathspeed.CipherRow(size), unitTicks, ticks))
		}
	}
	for _, volume := range pathspeed.Volumes {
		for _, load := range loads[volume] {
			name := prefix + "-" + volume + "-" + load
			ticks, err := f.of(volume + "-" + load)
			direct, directErr := f.of(pathspeed.Direct + "-" + load)
			var cipher float64
			if row := cipherOf(volume, load); row != "" && err == nil {
				cipher, err = f.of(row)
			}
			if err != nil || directErr != nil {
				rows = append(rows, failed(errors.Join(ErrSilent, f.err), name)...)
				continue
			}
			r := newRow(name, unitTicks, ticks)
			if volume != pathspeed.Direct {
				r.hold(budget{must: detourMust*direct + cipher, aim: detourAim*direct + cipher})
				r.Ratio = new((ticks - cipher) / direct)
			}
			rows = append(rows, r)
		}
	}
	return rows
}

// startPools makes the link and the target for two nodes, and gives these.
func (l *lab) startPools(k link, loads poolLoads, options string) (nodes [2]qemutests.Case, stop func(), err error) {
	keys, err := nodeKeys(pathspeed.Node(1), pathspeed.Node(2))
	if err != nil {
		return nodes, nil, err
	}
	target, stop, err := overISCSI.start(l.Build, k, len(nodes))
	options += " job=pools target=" + target
	for volume, names := range loads {
		options += " " + volume + "=" + strings.Join(names, ",")
	}
	for i := range nodes {
		s := k.ringoRun(fmt.Sprint(poolsOn(k), "-", i+1), i+1, options)
		s.Config += "node: {name: " + pathspeed.Node(i+1) + "}\n"
		s.Files, s.Args = keys[i], append(s.Args, emptyDisk...)
		nodes[i] = s
	}
	return nodes, stop, err
}

// poolProfiles are the loads of the pools on the node that sends them, and with -peer on the other.
func poolProfiles(all map[string]profiled) {
	for _, k := range links {
		for volume, loads := range poolLoadsOf(k, func(string) bool { return true }) {
			for _, load := range loads {
				for i, suffix := range []string{"", "-peer"} {
					p := pathProfile(load, func(ctx context.Context, l *lab) (qemutests.Case, func(), error) {
						nodes, stop, err := l.startPools(k, poolLoads{volume: {load}}, "endless")
						if err != nil {
							return nodes[i], nil, err
						}
						end := l.accompany(ctx, nodes[1-i])
						return nodes[i], func() {
							end()
							stop()
						}, nil
					})
					if i > 0 {
						p.watch = "bench-" + poolsOn(k) + "-1"
					}
					all[poolsOn(k)+"-"+volume+"-"+load+suffix] = p
				}
			}
		}
	}
}
