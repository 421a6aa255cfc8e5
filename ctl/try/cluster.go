package try

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"ringo/api/bundle"
	"ringo/api/client"
	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/ctl/try/emulator"
	"ringo/ctl/workstation"
	"ringo/internal/shell"
	"ringo/network/qemunet"
)

// clusterConfig is ringo.yaml of a node of the demonstration: its name, its address on the
// wire between the nodes, and its SANs.
const clusterConfig = `node:
  name: %s
  state: nvme1n1
networks:
  - name: lan
    uplinks: [eth0]
    addresses: 10.0.2.100/24
    gateway: 10.0.2.2
    dns: 10.0.2.3
    roles: [management, storage, guests]
  - name: wire
    uplinks: [eth1]
    addresses: %s/24
    roles: [management, heartbeat, migration, guests]
pools:
  - name: main
    device: nvme2n1
san:
%s`

// MaxNodes is the size of the largest cluster.
const MaxNodes = 7

const (
	nodeMemory = 1 << 30
	demoVM     = "demo"
	demoPool   = "shared"
	demoVolume = demoPool + "/" + demoVM
	quorumLUN  = "tie/1"
	startTime  = 3 * time.Minute
)

// cluster is a cluster in QEMU.
type cluster struct {
	data, keys  string
	lan         *qemunet.LAN
	arrays      arrays
	template    string // file of the VM's disk
	nodes       []*node
	out         io.Writer
	printStatus func(io.Writer, *v1.Cluster) error
}

// node is a node of the cluster.
type node struct {
	name    string
	number  int
	machine emulator.Machine
	client  *client.Client
	off     context.CancelFunc // nil while it has no power
	ended   chan struct{}
}

// Cluster runs the demonstration on 2 to MaxNodes nodes, and reads commands from o.In until quit
// or a signal. show prints the cluster's status.
func Cluster(ctx context.Context, o Options, nodes int, show func(io.Writer, *v1.Cluster) error) error {
	r := &cluster{data: o.Data, out: o.Out, printStatus: show}
	if r.data == "" {
		dir, err := workstation.DataFolder("cluster")
		if err != nil {
			return err
		}
		r.data = dir
	}
	r.keys = cmp.Or(o.Keys, filepath.Join(r.data, "keys"))
	if err := r.prepare(ctx, o, nodes); err != nil {
		return errors.Join(err, r.close())
	}
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	for _, s := range r.nodes {
		r.powerOn(ctx, s)
	}
	err := r.form(ctx)
	var counter net.Addr
	if err == nil {
		counter, err = r.serveCounter(ctx)
	}
	if err == nil {
		err = r.printAccess(counter)
	}
	if err == nil {
		err = r.prompt(ctx, o.In)
	}
	if ctx.Err() != nil {
		err = nil // interrupted by the user
	}
	return errors.Join(err, r.close())
}

// prepare makes what the machines boot with, and the arrays.
func (r *cluster) prepare(ctx context.Context, o Options, nodes int) error {
	demo := &single{Machine: o.Machine, Drivers: o.Drivers, Files: o.Files}
	if err := demo.find(); err != nil {
		return err
	}
	if err := demo.Machine.Choose(ctx, "/", r.out); err != nil {
		return err
	}
	if err := ensureKeys(r.keys); err != nil {
		return err
	}
	r.template = strings.TrimSuffix(demo.Source, ".bundle") + templateSuffix
	err := r.arrays.start(r.data, nodes)
	if err != nil {
		return err
	}
	if r.lan, err = qemunet.New(); err != nil {
		return err
	}
	known := &workstation.Contexts{Nodes: map[string]string{}}
	for i := range nodes {
		s, err := r.newNode(demo, i)
		if err != nil {
			return err
		}
		r.nodes = append(r.nodes, s)
		known.Nodes[s.name] = fmt.Sprintf("127.0.0.1:%d", s.machine.Ports.Page)
	}
	known.Current = r.nodes[0].name
	return known.Save(r.keys)
}

// newNode prepares node number i.
func (r *cluster) newNode(demo *single, i int) (*node, error) {
	s := &node{name: fmt.Sprintf("node%d", i+1), number: i, machine: demo.Machine}
	m, dir := &s.machine, filepath.Join(r.data, s.name)
	m.Disks = emulator.Disks{First: filepath.Join(dir, "disk.img"), State: filepath.Join(dir, "state.img"), Pool: filepath.Join(dir, "pool.img")}
	if err := m.Disks.Make(""); err != nil {
		return nil, err
	}
	f, err := keys.Open(r.keys)
	if err != nil {
		return nil, err
	}
	own, err := workstation.NodeKeys(f, s.name)
	if err != nil {
		return nil, err
	}
	files := []bundle.File{
		{Name: bundle.ConfigName, Data: fmt.Appendf(nil, clusterConfig, s.name, wireAddress(i), r.arrays.settings(i))}, own,
	}
	for _, x := range demo.bundle.Files() {
		if x.Name != bundle.ConfigName && x.Name != bundle.KeysName {
			files = append(files, x)
		}
	}
	var archive bytes.Buffer
	if err := bundle.Write(&archive, files); err != nil {
		return nil, err
	}
	b, err := bundle.Parse(archive.Bytes())
	if err != nil {
		return nil, err
	}
	if m.Network, err = emulator.NetworkFor(b); err != nil {
		return nil, err
	}
	if m.Ports, err = (emulator.Ports{}).FreeFor(i); err != nil {
		return nil, err
	}
	if m.Ports, err = m.Ports.WithCounter(i); err != nil {
		return nil, err
	}
	m.Bundle = filepath.Join(dir, bundleFile)
	m.Log = filepath.Join(dir, "console.log")
	m.Memory = nodeMemory
	if demo.Files {
		m.Memory += fileReaderMemory
	}
	m.More = r.lan.Arguments(i)
	c, err := client.Keys(r.keys)
	if err != nil {
		return nil, err
	}
	c.Address, c.Node = fmt.Sprintf("127.0.0.1:%d", m.Ports.Page), s.name
	s.client = client.New(c)
	return s, workstation.WriteFile(m.Bundle, append(archive.Bytes(), demo.pack...), 0o600)
}

// wireAddress returns the address of node number i on the cluster network.
func wireAddress(i int) string { return fmt.Sprintf("10.9.0.%d", 11+i) }

// powerOn turns a machine on.
func (r *cluster) powerOn(ctx context.Context, s *node) {
	life, off := context.WithCancel(ctx)
	s.off, s.ended = off, make(chan struct{})
	go func() {
		defer close(s.ended)
		var said bytes.Buffer
		if err := s.machine.Run(life, strings.NewReader(""), io.Discard, &said); err != nil {
			fmt.Fprintf(r.out, "%s: %v\n%s", s.name, err, &said)
		}
	}()
}

// powerOff turns the machine off at once.
func (s *node) powerOff() {
	if s.off != nil {
		s.off()
		<-s.ended
		s.off = nil
	}
}

// printAccess prints the addresses and the login.
func (r *cluster) printAccess(counter net.Addr) error {
	fmt.Fprintln(r.out, "The cluster is up. Each node has a web page that shows all of it, under Cluster (the browser does not know the certificates yet):")
	for _, s := range r.nodes {
		fmt.Fprintf(r.out, "  %s  https://127.0.0.1:%d/\n", s.name, s.machine.Ports.Page)
	}
	login, err := os.ReadFile(filepath.Join(r.keys, loginFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for line := range strings.Lines(string(login)) {
		fmt.Fprint(r.out, "  ", line)
	}
	fmt.Fprintf(r.out, "A counter in the memory of the VM %s: http://%v/\n", demoVM, counter)
	fmt.Fprintf(r.out, "From another terminal: %s --config %s cluster show\n\n%s", shell.Quote(os.Args[0]), shell.Quote(r.keys), promptHelp)
	return nil
}

// close stops the machines, and saves the LUNs to their files.
func (r *cluster) close() (err error) {
	var all sync.WaitGroup
	for _, s := range r.nodes {
		all.Go(s.powerOff)
	}
	all.Wait()
	if r.lan != nil {
		err = r.lan.Close()
	}
	return errors.Join(err, r.arrays.close())
}
