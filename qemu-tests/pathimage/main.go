package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"ringo/api/bundle"
	"ringo/boot/driverpack"
	"ringo/drivers/disks"
	"ringo/drivers/iommu"
	"ringo/drivers/nics"
	"ringo/drivers/pci"
	"ringo/node/admission"
	"ringo/node/log"
	"ringo/node/network"
	"ringo/nucleus"
	"ringo/qemu-tests/pathspeed"
)

// jobs are the values of the option job.
var jobs = map[string]func(*machine) error{
	"connections": (*machine).measureConnections,
	"driver-vm":   (*machine).measureDriverVM,
	"iscsi":       (*machine).measureISCSI,
	"mirror":      (*machine).measureMirror,
	"flushes":     (*machine).countFlushes,
	"nfs":         (*machine).measureNFS,
	"nvme-tcp":    (*machine).measureNVMe,
	"pools":       (*machine).measurePools,
	"tcp":         (*machine).measureTCP,
	"thin":        (*machine).measureThin,
}

// machine is this emulated machine.
type machine struct {
	options  pathspeed.Options
	bundle   *bundle.Bundle
	pack     []byte
	iommu    iommu.Machine
	memory   *admission.Controller
	disks    []disks.Disk
	networks *network.Manager
	messages *log.Log // of driver VMs
}

func main() {
	pathspeed.PrintEnd(run())
	select {} // its peers may still need it
}

func run() error {
	m := &machine{options: pathspeed.ParseOptions(os.Args[1:]), messages: log.New()}
	defer func() {
		for _, e := range m.messages.Since(0) {
			logf("%s", e.Text)
		}
	}()
	job, ok := jobs[m.options["job"]]
	if !ok {
		return fmt.Errorf("there is no job %q", m.options["job"])
	}
	if err := m.start(); err != nil {
		return err
	}
	return job(m)
}

// start finds the devices and makes the networks of the bundle, as a node does.
func (m *machine) start() (err error) {
	files, pack := driverpack.Split(nucleus.Bundle())
	m.pack = pack
	if m.bundle, err = bundle.Parse(files); err != nil {
		return err
	}
	var cards nics.List
	var drives disks.List
	m.iommu, err = iommu.Host(true, func(line string) { fmt.Println(line) })
	table, inDriverVM := drives.Table(), m.options["nics"] == "driver-vm"
	if !inDriverVM {
		table = append(table, cards.Table()...)
	}
	if err := errors.Join(err, pci.Start(m.iommu.Devices, table)); err != nil {
		return err
	}
	m.disks = drives.All()
	m.memory = admission.New(admission.Allocatable(nucleus.Memory().Free), func() uint64 { return 0 }, admission.GoRuntime(nucleus.Memory().Total))
	env := network.Env{Life: context.Background(), Log: log.New(), Memory: m.memory, Node: func() bundle.Node { return m.bundle.Node }}
	for _, c := range cards.All() {
		env.NICs = append(env.NICs, network.NIC{Name: c.Name, Driver: c.Driver, MAC: c.MAC, Link: c.Link})
	}
	if inDriverVM {
		p, err := m.driverPort()
		if err != nil {
			return err
		}
		env.NICs = []network.NIC{{Name: "eth0", Driver: p.Driver, MAC: p.MAC, Link: p}}
	}
	m.networks = network.NewManager(env)
	return m.networks.Load(m.bundle.Networks, nil)
}

// dialer connects by the networks of a role.
func (m *machine) dialer(role bundle.Role) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		return m.networks.Dial(ctx, role, network, address)
	}
}

func (m *machine) measureTCP() error {
	time.Sleep(bootRest)
	dial := m.dialer(bundle.RoleStorage)
	return pathspeed.MeasureTCP(func(network, address string) (net.Conn, error) {
		return dial(context.Background(), network, address)
	}, busyTicks, m.options)
}

// busyTicks implements pathspeed.Meter for a machine with one CPU.
func busyTicks() uint64 { return nucleus.SinceEntry() - nucleus.StatsOf(0).Idle }

func logf(format string, args ...any) { fmt.Printf("  "+format+"\n", args...) }
