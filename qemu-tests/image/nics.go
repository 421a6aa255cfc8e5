package main

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"time"

	"ringo/drivers/nics"
	"ringo/drivers/pci"
	"ringo/network/ether"
	"ringo/network/nettest"
	vswitch "ringo/network/switch"
)

// station is a host on the wire: a port of a switch whose uplink is a card.
type station struct {
	port *vswitch.Port
	mac  ether.MAC
	ip   netip.Addr
	sink nettest.Sink
	lan  *vswitch.Switch
	card nics.Card
	wire *vswitch.Uplink
}

// ethernet is the class of NICs.
const ethernet = 0x020000

// testNICs joins two switches by two cards and a wire, and sends large segments of
// TCP across, which are cut and summed up on the way. With "stop" the first card stops
// sending in the middle, and with "unplug" it is pulled out in the end.
func testNICs(r *rand.Rand, rounds int) error {
	found := devices()
	registers := map[*pci.Device]pci.Registers{} // for stopCard: later a driver uses them
	for _, d := range found {
		if d.Class == ethernet {
			registers[d], _ = d.Registers(0)
		}
	}
	var list nics.List
	if err := pci.Start(found, list.Table()); err != nil {
		return err
	}
	cards := list.All()
	for _, c := range cards {
		defer c.Close()
		fmt.Printf("%s is %v, driver %s, address %v\n", c.Name, c.Device, c.Driver, c.MAC)
	}
	if len(cards) != 2 {
		return fmt.Errorf("drivers have found %d NICs; the test wants 2, joined by a wire", len(cards))
	}
	a, err := newStation(cards[0], 1)
	if err != nil {
		return err
	}
	b, err := newStation(cards[1], 2)
	if err != nil {
		return err
	}
	_, stop := options()["stop"]
	for i := range 50 * rounds {
		if stop && i == 25 {
			if err := a.stopCard(registers[cards[0].Device]); err != nil {
				return err
			}
		}
		if err := errors.Join(a.talk(b, r), b.talk(a, r)); err != nil {
			return fmt.Errorf("%w; uplinks: %+v, %+v", err, a.lan.UplinkStats(), b.lan.UplinkStats())
		}
	}
	if _, ok := options()["unplug"]; ok {
		return unplugCard(cards[0])
	}
	return nil
}

// stopCard turns off the transmitter of one of Intel's cards behind the driver's back, which
// must notice and reset the card.
func (s *station) stopCard(regs pci.Registers) error {
	const tctl = 0x400
	regs.Store32(tctl, 0)
	resets := s.card.Link.(interface{ Resets() int }).Resets
	frame := nettest.Frame(nettest.Ethernet(ether.Broadcast, s.card.MAC, 0x88B5, make([]byte, 50)))
	return soon("a card that sends nothing is reset", func() bool {
		s.card.Send([]ether.Frame{frame})
		return resets() > 0 && s.wire.Active()
	})
}

// unplugCard pulls a card out while it sends.
func unplugCard(card nics.Card) error {
	eject(card.Device)
	frame := nettest.Frame(nettest.Ethernet(ether.Broadcast, card.MAC, 0x88B5, make([]byte, 50)))
	return soon("a card that was pulled out has no link", func() bool {
		return card.Send([]ether.Frame{frame}) == 0 && card.Device.Gone() && !card.Up()
	})
}

// soon gives what must come true half a minute.
func soon(what string, is func() bool) error {
	for range 300 {
		if is() {
			return nil
		}
		time.Sleep(100 * time.Millisecond)
	}
	return fmt.Errorf("not so after 30 s: %s", what)
}

func newStation(card nics.Card, n byte) (s *station, err error) {
	s = &station{mac: ether.MAC{0x52, 0x54, 0, 0, 0, n}, ip: netip.AddrFrom4([4]byte{192, 0, 2, n}), card: card}
	s.sink.Takes = ether.Features{MTU: 1500}
	if s.lan, err = vswitch.New(vswitch.Config{}); err != nil {
		return nil, err
	}
	if s.port, err = s.lan.Add(vswitch.PortConfig{MAC: s.mac, Addresses: []netip.Prefix{netip.PrefixFrom(s.ip, 32)}}); err != nil {
		return nil, err
	}
	s.port.Connect(&s.sink)
	s.wire = s.lan.AddUplink(card.Link)
	return s, soon(card.Name+" has a link", s.wire.Active)
}

// talk sends a segment of up to 60,000 bytes and reads what arrives.
func (s *station) talk(to *station, r *rand.Rand) error {
	payload := make([]byte, 1+r.IntN(60000))
	for i := range payload {
		payload[i] = byte(r.Uint32())
	}
	f := nettest.Frame(nettest.Ethernet(to.mac, s.mac, 0x0800,
		nettest.IP(s.ip, to.ip, 0, nettest.TCP, nil, nettest.Segment(s.ip, to.ip, 1, 0x10, payload))), 66, 5000)
	f.Offload = ether.Offload{Checksum: true, CsumStart: 34, CsumOffset: 16, Segment: ether.TCP4, SegmentSize: 1448}
	s.port.Send([]ether.Frame{f})

	var joined []byte
	late := time.Now().Add(30 * time.Second)
	for len(joined) < len(payload) {
		for _, got := range to.sink.Take() {
			if ether.MAC(got.Data[:6]) != to.mac {
				continue // an announcement
			}
			read, err := nettest.Parse(got.Data)
			if err != nil {
				return err
			}
			joined = append(joined, read.Payload...)
		}
		if time.Now().After(late) {
			return fmt.Errorf("%d of %d bytes have arrived after 30 s", len(joined), len(payload))
		}
		time.Sleep(100 * time.Microsecond)
	}
	if !bytes.Equal(payload, joined) {
		return errors.New("other bytes have arrived than were sent")
	}
	return nil
}
