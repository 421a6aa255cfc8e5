package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"ringo/api/client"
	v1 "ringo/api/v1"
	qemutests "ringo/qemu-tests"
	"ringo/qemu-tests/pathspeed"
	"ringo/qemu-tests/tiny"
)

// traveller is a VM that migrates, with tiny.Fill as its guest.
type traveller struct {
	name         string
	filled, busy int // MiB
	number       int // tells VMs with the same guest apart
}

// vm is the name of the VM.
func (t traveller) vm() string {
	if t.number == 0 {
		return t.name
	}
	return fmt.Sprint(t.name, "-", t.number)
}

// Travellers have the same size, so they differ only in what has to be sent.
var (
	warmVM  = traveller{name: "warm", filled: 4}
	emptyVM = traveller{name: "empty", filled: 1}
	fullVM  = traveller{name: "full", filled: 89}
	idleVM  = traveller{name: "idle", filled: 33}
	busyVM  = traveller{name: "busy", filled: 33, busy: 1}

	travellers = []traveller{warmVM, emptyVM, fullVM, idleVM, busyVM}
)

const travellerMemory = 128 << 20

// twoNodes boots the product image twice. Each node is managed by a NIC of its own, and has
// another on the link.
func (k link) twoNodes(name string, icount bool, manage func(context.Context, []*qemutests.Managed) error) qemutests.Case {
	files := map[string]qemutests.Source{}
	for _, t := range travellers {
		files[t.name] = qemutests.Source{Bytes: func() []byte { return tiny.Fill(t.filled, t.busy) }}
	}
	return qemutests.Case{
		Name: name, About: "migrations between two nodes", Timeout: 5 * time.Minute, Exit: qemutests.Killed,
		Nodes: 2, Icount: icount, RealIdle: true, Files: files,
		Config: `node: {name: "{node}", state: nvme0n1}
networks:
- {name: api, uplinks: [eth0], addresses: 10.0.2.100/24, roles: [management]}
`,
		Unlike: func(i int, s *qemutests.Case) {
			s.Args = slices.Concat(k.args(i+1), emptyDisk)
			s.Config += fmt.Sprintf("- {name: lan, uplinks: [eth1], mtu: %d, addresses: %s/24, roles: [management, migration]}\n", k.mtu, pathspeed.Address(i+1))
		},
		Manage: func(ctx context.Context, nodes []*qemutests.Managed) error {
			if err := errors.Join(nodes[0].Ready(ctx), nodes[1].Ready(ctx)); err != nil {
				return err
			}
			return manage(ctx, nodes)
		},
	}
}

// withArgs adds arguments of QEMU for one of the nodes of a run, from 0.
func withArgs(s qemutests.Case, node int, args ...string) qemutests.Case {
	if s.Unlike == nil {
		s.Args = slices.Concat(s.Args, args)
		return s
	}
	unlike := s.Unlike
	s.Unlike = func(i int, s *qemutests.Case) {
		unlike(i, s)
		if i == node {
			s.Args = slices.Concat(s.Args, args)
		}
	}
	return s
}

// start runs the VM until its memory is filled.
func (t traveller) start(ctx context.Context, n *qemutests.Managed) error {
	if _, err := n.VMs().Create(ctx, v1.Definition{Name: t.vm(), Memory: travellerMemory, VCPUs: 1, Kernel: t.name}); err != nil {
		return err
	}
	if _, err := n.VMs().Act(ctx, t.vm(), client.Any, v1.ActionStart); err != nil {
		return err
	}
	return n.Await(ctx, t.vm(), "filled")
}

// remove stops and deletes the VM.
func (t traveller) remove(ctx context.Context, n *qemutests.Managed) error {
	if _, err := n.VMs().Act(ctx, t.vm(), client.Any, v1.ActionStop); err != nil {
		return err
	}
	return n.VMs().Delete(ctx, t.vm(), client.Any)
}

// journey is a migration that has ended.
type journey struct{ total, downtime time.Duration }

// migrate sends the VM to the second node, and calls arrived as soon as it runs there. It learns
// that from the source's console, since a request to the API would cost ticks.
func (t traveller) migrate(ctx context.Context, n *qemutests.Managed, console string, arrived func()) (j journey, err error) {
	const look, ask = 10 * time.Millisecond, 10 * time.Second
	line := regexp.MustCompile(`VM ` + t.vm() + `: downtime of its migration: (\S+)\s`)
	began := time.Now()
	task, err := n.VMs().Migrate(ctx, t.vm(), client.Any, v1.Move{To: pathspeed.Address(2), Downtime: 2})
	for asked := began; err == nil; time.Sleep(look) {
		text, _ := os.ReadFile(console) // a missing one has no line
		if m := line.FindSubmatch(text); m != nil {
			j.total = time.Since(began)
			arrived()
			j.downtime, err = time.ParseDuration(string(m[1]))
			return j, errors.Join(err, n.Wait(ctx, task.ID, nil))
		}
		if time.Since(asked) > ask {
			asked = time.Now()
			if task, err = n.Tasks().Get(ctx, task.ID); err == nil {
				_, err = task.End()
			}
		}
	}
	return j, err
}

// console is the file with the console of a run's first machine.
func (l *lab) console(run string) string { return filepath.Join(l.Build, "qemu-tests", run+".log") }
