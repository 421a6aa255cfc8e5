package main

import (
	"fmt"
	"math/rand/v2"

	"ringo/drivers/nics"
	"ringo/drivers/pci"
	"ringo/network/ether"
	"ringo/network/nettest"
)

// counter takes frames, forgets them, and says how many there were.
type counter chan int

// Features implements ether.Port.
func (counter) Features() ether.Features { return ether.Features{MTU: 1500} }

// Send implements ether.Port.
func (c counter) Send(batch []ether.Frame) int {
	c <- len(batch)
	return len(batch)
}

// testNICSpeed tells what a frame costs the drivers, from one card to the other, in ticks
// that the CPUs are not idle: instructions, where the emulator counts them.
func testNICSpeed(_ *rand.Rand, rounds int) error {
	var list nics.List
	if err := pci.Start(devices(), list.Table()); err != nil {
		return err
	}
	cards := list.All()
	if len(cards) != 2 {
		return fmt.Errorf("drivers have found %d NICs; the test wants 2, joined by a wire", len(cards))
	}
	for _, c := range cards {
		defer c.Close()
		if err := soon(c.Name+" has a link", c.Up); err != nil {
			return err
		}
	}
	for _, size := range []int{60, 1514} {
		for _, batch := range []int{1, 32} {
			n := 10000 * rounds
			ticks, err := sendMany(cards, size, batch, n)
			if err != nil {
				return err
			}
			fmt.Printf("%s: %d ticks for each of %d frames of %d bytes, %d at once\n", cards[0].Driver, ticks/uint64(n), n, size, batch)
		}
	}
	return nil
}

// sendMany sends frames in batches. Each batch waits until the previous one has
// arrived.
func sendMany(cards []nics.Card, size, batch int, n int) (uint64, error) {
	to := make(counter, batch)
	cards[1].Connect(to)
	frames := make([]ether.Frame, batch)
	for i := range frames {
		frames[i] = nettest.Frame(nettest.Ethernet(cards[1].MAC, cards[0].MAC, 0x88B5, make([]byte, size-14)))
	}
	before := busyTicks()
	for sent := 0; sent < n; {
		under := cards[0].Send(frames)
		if under == 0 {
			return 0, fmt.Errorf("%s takes no frame", cards[0].Name)
		}
		sent += under
		for under > 0 {
			under -= <-to
		}
	}
	return busyTicks() - before, nil
}
