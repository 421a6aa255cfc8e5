package nics

import (
	"fmt"
	"runtime"
	"slices"
	"sync"

	"ringo/drivers/e1000"
	"ringo/drivers/nicio"
	"ringo/drivers/pci"
	virtio "ringo/drivers/virtio/net"
	"ringo/drivers/vmxnet3"
	"ringo/network/ether"
)

// Card is a NIC of the machine.
type Card struct {
	Name   string // eth0, eth1, ... in the order of their addresses on the bus
	Driver string
	Device *pci.Device
	MAC    ether.MAC
	ether.Link
}

// List is the machine's NICs. It is filled by the drivers of Table.
type List struct {
	mu    sync.Mutex
	cards []Card
	seen  int // one that fails keeps its number, so the others keep theirs
}

// Table returns the drivers, which add their cards to the list.
func (l *List) Table() []pci.Driver {
	return []pci.Driver{
		{Name: "e1000", Match: e1000.Match, Start: l.start("e1000", e1000.Open)},
		{Name: "igb", Match: e1000.MatchIGB, Start: l.start("igb", e1000.Open)},
		{Name: "virtio-net", Match: virtio.Match, Start: l.start("virtio-net", virtio.Open)},
		{Name: "vmxnet3", Match: vmxnet3.Match, Start: l.start("vmxnet3", vmxnet3.Open)},
	}
}

// All are the cards found.
func (l *List) All() []Card {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.cards)
}

func (l *List) start(driver string, open func(d *pci.Device, pairs int) (*nicio.Card, error)) func(*pci.Device) error {
	return func(d *pci.Device) error {
		c, err := open(d, min(runtime.NumCPU(), nicio.MaxQueues))
		d.AwaitTurn()
		l.mu.Lock()
		defer l.mu.Unlock()
		name := fmt.Sprintf("eth%d", l.seen)
		l.seen++
		if err != nil {
			return err
		}
		l.cards = append(l.cards, Card{Name: name, Driver: driver, Device: d, MAC: c.MAC(), Link: c})
		return nil
	}
}
