package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"ringo/api/bundle"
	"ringo/api/keys"
	qemutests "ringo/qemu-tests"
)

// managed measures a node that is managed over the network: when it listens, and what
// memory it takes then.
func (l *lab) managed(ctx context.Context) []Row {
	run, err := managedRun()
	if err != nil {
		return failed(err, "entry-to-api", "managed-memory")
	}
	console, err := l.run(ctx, run)
	return managedRows(console, err)
}

func managedRows(console []byte, failure error) []Row {
	all, err := metricsOf(console)
	var api metrics
	if err == nil {
		api, err = event(all, eventAPI)
	}
	if err != nil {
		return failed(errors.Join(err, failure), "entry-to-api", "managed-memory")
	}
	return []Row{
		newRow("entry-to-api", unitMillis, float64(api.Ticks)/million),
		newRow("managed-memory", unitMiB, hostRAM-float64(api.Free)/(1<<20)),
	}
}

// managedRun is a node with keys and an address on a network that nobody else is on.
func managedRun() (qemutests.Case, error) {
	files, err := nodeKeys("bench")
	if err != nil {
		return qemutests.Case{}, err
	}
	return qemutests.Case{
		Name: "bench-managed", About: "a node that listens on the network", Timeout: time.Minute,
		Append: "metrics", Memory: "1024M",
		Config: "node: {name: bench}\nnetworks: [{name: lan, addresses: 192.0.2.1/24}]\n",
		Files:  files[0],
		Script: qemutests.Expect(metricsPattern(`"event":"api"`)),
		Exit:   qemutests.Killed,
	}, nil
}

// nodeKeys makes an installation, and gives the files with the keys of each of its nodes.
func nodeKeys(names ...string) (all []map[string]qemutests.Source, err error) {
	dir, err := os.MkdirTemp("", "ringo-bench")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	f, err := keys.Create(filepath.Join(dir, "keys"))
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		n, err := f.Node(name)
		if err != nil {
			return nil, err
		}
		own, err := n.Encode()
		if err != nil {
			return nil, err
		}
		all = append(all, map[string]qemutests.Source{bundle.KeysName: {Bytes: func() []byte { return own }}})
	}
	return all, nil
}
