package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/bundle"
	"ringo/api/client"
	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/cmd/ringoctl/emulator"
	"ringo/network/qemunet"
	"ringo/storage/iscsi/iscsitest"
)

// clusterConfig is ringo.yaml of a node of the demonstration: its name, its address on the
// wire between the nodes, and the ports of the SAN on this PC.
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
  - name: array
    portals: 10.0.2.2:%s
    target: iqn.2026-01.local.ringo:demo
  - name: tie
    portals: 10.0.2.2:%s
    target: iqn.2026-01.local.ringo:tie
`

const (
	mostNodes  = 7
	nodeMemory = 1 << 30
	demoVM     = "demo"
	demoTie    = "tie/1"
	startTime  = 3 * time.Minute
)

// room is a cluster that somebody tries in QEMU.
type room struct {
	data, keys string
	lan        *qemunet.LAN
	targets    map[string]*iscsitest.Target // by the files that they keep
	seats      []*seat
	out        io.Writer
}

// seat is a node of it.
type seat struct {
	name    string
	number  int
	machine emulator.Machine
	client  *client.Client
	off     context.CancelFunc // nil while it has no power
	ended   chan struct{}
}

// tryCluster runs the demonstration on several machines.
func tryCluster(cmd *cobra.Command, t *trial, nodes int, args []string) error {
	if nodes < 2 || nodes > mostNodes || len(args) > 0 {
		return fmt.Errorf("%w: --nodes takes 2 to %d, and no bundle", errUsage, mostNodes)
	}
	r := &room{data: t.data, out: cmd.OutOrStdout()}
	if r.data == "" {
		dir, err := dataFolder("cluster")
		if err != nil {
			return err
		}
		r.data = dir
	}
	r.keys = cmp.Or(t.keys, filepath.Join(r.data, "keys"))
	if err := r.prepare(t, nodes); err != nil {
		return errors.Join(err, r.close())
	}
	ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	for _, s := range r.seats {
		r.power(ctx, s)
	}
	err := r.gather(ctx)
	if err == nil {
		err = r.tell()
	}
	if err == nil {
		err = r.obey(ctx, cmd.InOrStdin())
	}
	if ctx.Err() != nil {
		err = nil // somebody asked for the end
	}
	return errors.Join(err, r.close())
}

// prepare makes what the machines boot with, and the SAN.
func (r *room) prepare(t *trial, nodes int) error {
	demo := &trial{machine: t.machine}
	if err := demo.find(nil); err != nil {
		return err
	}
	login, err := makeKeys(r.keys, "admin")
	if err == nil {
		err = keys.WriteFile(filepath.Join(r.keys, loginFile), []byte(login), 0o600)
	}
	if err != nil && !errors.Is(err, keys.ErrThere) {
		return err
	}
	r.targets = map[string]*iscsitest.Target{}
	disk, err := r.serveSAN("demo", filepath.Join(filepath.Dir(demo.source), strings.TrimSuffix(filepath.Base(demo.source), ".bundle")+templateEnd))
	if err != nil {
		return err
	}
	tie, err := r.serveSAN("tie", "")
	if err != nil {
		return err
	}
	if r.lan, err = qemunet.New(); err != nil {
		return err
	}
	known := &contexts{Nodes: map[string]string{}}
	for i := range nodes {
		s, err := r.seat(demo, i, disk, tie)
		if err != nil {
			return err
		}
		r.seats = append(r.seats, s)
		known.Nodes[s.name] = fmt.Sprintf("127.0.0.1:%d", s.machine.Ports.Page)
	}
	known.Current = r.seats[0].name
	return known.save(r.keys)
}

// serveSAN offers a disk to the nodes. What they write is kept at the end.
func (r *room) serveSAN(what, template string) (port string, err error) {
	name := filepath.Join(r.data, what+".img")
	if err := emulator.Image(name, template); err != nil {
		return "", err
	}
	data, err := os.ReadFile(name)
	if err != nil {
		return "", err
	}
	t := &iscsitest.Target{Name: "iqn.2026-01.local.ringo:" + what, Unit: iscsitest.NewUnitOf(data)}
	r.targets[name] = t
	at, err := t.Listen()
	if err != nil {
		return "", err
	}
	return at[strings.LastIndexByte(at, ':')+1:], nil
}

// seat makes node number i.
func (r *room) seat(demo *trial, i int, disk, tie string) (*seat, error) {
	s := &seat{name: fmt.Sprintf("node%d", i+1), number: i, machine: demo.machine}
	m, dir := &s.machine, filepath.Join(r.data, s.name)
	m.Disks = emulator.Disks{First: filepath.Join(dir, "disk.img"), State: filepath.Join(dir, "state.img"), Pool: filepath.Join(dir, "pool.img")}
	if err := m.Disks.Make(""); err != nil {
		return nil, err
	}
	f, err := keys.Open(r.keys)
	if err != nil {
		return nil, err
	}
	k, err := f.Node(s.name)
	if err != nil {
		return nil, err
	}
	own, err := k.Encode()
	if err != nil {
		return nil, err
	}
	files := []bundle.File{
		{Name: bundle.ConfigName, Data: fmt.Appendf(nil, clusterConfig, s.name, wireAddress(i), disk, tie)}, {Name: bundle.KeysName, Data: own},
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
	m.Bundle, m.Log, m.Memory, m.More = filepath.Join(dir, bundleFile), filepath.Join(dir, "console.log"), nodeMemory, r.lan.Arguments(i)
	c, err := client.Keys(r.keys)
	if err != nil {
		return nil, err
	}
	c.Address, c.Node = fmt.Sprintf("127.0.0.1:%d", m.Ports.Page), s.name
	s.client = client.New(c)
	return s, writeWhole(m.Bundle, archive.Bytes(), 0o600)
}

// wireAddress is that of node number i on the wire between the nodes.
func wireAddress(i int) string { return fmt.Sprintf("10.9.0.%d", 11+i) }

// power turns a machine on.
func (r *room) power(ctx context.Context, s *seat) {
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

// cut turns it off at once.
func (s *seat) cut() {
	if s.off != nil {
		s.off()
		<-s.ended
		s.off = nil
	}
}

// gather makes a cluster of the nodes the first time, with a VM.
func (r *room) gather(ctx context.Context) error {
	fmt.Fprintf(r.out, "%d nodes start.\n", len(r.seats))
	ctx, cancel := context.WithTimeout(ctx, startTime)
	defer cancel()
	for i, s := range r.seats {
		if err := s.await(ctx); err != nil {
			return fmt.Errorf("%s does not answer: %w; its console is in %s", s.name, err, s.machine.Log)
		}
		_, err := s.client.Cluster().Get(ctx)
		var none *v1.Error
		if !errors.As(err, &none) || none.Status != http.StatusNotFound {
			continue // it knows its cluster from the last time
		}
		if i == 0 {
			err = s.client.Cluster().Create(ctx, demoVM)
		} else {
			err = s.client.Cluster().Join(ctx, wireAddress(0))
		}
		if err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	c := r.seats[0].client
	if len(r.seats) == 2 {
		if err := c.Cluster().SetQuorumDisk(ctx, demoTie); err != nil {
			return err
		}
	}
	if _, err := c.VMs().Get(ctx, demoVM); err == nil {
		return nil
	}
	vm := v1.Definition{
		Name: demoVM, Memory: 256 << 20, VCPUs: 2, Kernel: "vmlinuz-cloud", Initrd: "initramfs-demo.cpio", Cmdline: "console=ttyS0 quiet",
		Disks: []v1.DefinedDisk{{SAN: "array/1"}}, NICs: []v1.DefinedNIC{{Network: "lan"}},
	}
	_, err := c.VMs().Create(ctx, vm)
	if err == nil {
		err = c.VMs().Protect(ctx, demoVM, client.Any, v1.Protect{})
	}
	if err == nil {
		_, err = c.VMs().Act(ctx, demoVM, client.Any, v1.ActionStart)
	}
	return err
}

// await waits until a node answers.
func (s *seat) await(ctx context.Context) error {
	for {
		_, err := s.client.Node().Get(ctx)
		if err == nil || ctx.Err() != nil {
			return err
		}
		select {
		case <-ctx.Done():
		case <-time.After(300 * time.Millisecond):
		}
	}
}

// tell says where everything is.
func (r *room) tell() error {
	fmt.Fprintln(r.out, "The cluster is up. Each node has a web page that shows all of it, under Cluster (the browser does not know the certificates yet):")
	for _, s := range r.seats {
		fmt.Fprintf(r.out, "  %s  https://127.0.0.1:%d/\n", s.name, s.machine.Ports.Page)
	}
	login, err := os.ReadFile(filepath.Join(r.keys, loginFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for line := range strings.Lines(string(login)) {
		fmt.Fprint(r.out, "  ", line)
	}
	fmt.Fprintf(r.out, "The same from another terminal: %s --config %s cluster show\n\n%s", word(os.Args[0]), word(r.keys), clusterWords)
	return nil
}

// close ends all, and keeps what the VMs have written to the SAN.
func (r *room) close() (err error) {
	var all sync.WaitGroup
	for _, s := range r.seats {
		all.Go(s.cut)
	}
	all.Wait()
	if r.lan != nil {
		err = r.lan.Close()
	}
	for name, t := range r.targets {
		t.Close()
		err = errors.Join(err, t.Unit.View(func(data []byte) error { return writeWhole(name, data, 0o600) }))
	}
	return err
}
