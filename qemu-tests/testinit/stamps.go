package main

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"time"

	"ringo/qemu-tests/modules"
)

const (
	stampPage = 4096
	// Of each stampGroup pages, the first stampRun get their next content by DMA instead of the CPU.
	stampGroup, stampRun = 1024, 16
)

// stamps is memory whose every word follows from its page's number and generation.
type stamps struct {
	memory     []byte
	generation []uint32 // 0: never written
	disk       *os.File // nil without one
	server     net.Conn // sends back what it gets; nil without a NIC
	staged     []byte
}

// checkStamps verifies and rewrites memory in rounds, partly through the disk and the network.
// ringo.stamps=FIRST,BURST,ROUNDS gives the MiB that it uses at first and after the line "burst",
// and how many rounds it makes. With 0 it goes on until an empty line is typed.
func checkStamps() (err error) {
	var first, burst, rounds int
	if _, err := fmt.Sscanf(cmdlineValue("ringo.stamps"), "%d,%d,%d", &first, &burst, &rounds); err != nil {
		return fmt.Errorf("ringo.stamps: %w", err)
	}
	s := &stamps{generation: make([]uint32, burst<<20/stampPage)}
	if err := s.open(burst << 20); err != nil {
		return err
	}
	lines := make(chan string, 4)
	go func() {
		for in := bufio.NewScanner(os.Stdin); in.Scan(); {
			lines <- strings.TrimSpace(in.Text())
		}
	}()
	for round, size := 1, first; ; round++ {
		if err := s.round(size << 20 / stampPage); err != nil {
			return fmt.Errorf("round %d: %w", round, err)
		}
		fmt.Printf("RINGO-STEP %d of %d MiB.\n", round, size)
		select {
		case line := <-lines:
			if line == "" {
				return s.verify(0, len(s.generation))
			}
			size = first
			if line == "burst" {
				size = burst
			}
		case <-time.After(time.Second): // so that pages cease to be fresh
		}
		if round == rounds {
			return s.verify(0, len(s.generation))
		}
	}
}

// cmdlineValue is what follows key= on the kernel's command line.
func cmdlineValue(key string) string {
	cmdline, _ := os.ReadFile("/proc/cmdline")
	for _, w := range strings.Fields(string(cmdline)) {
		if v, ok := strings.CutPrefix(w, key+"="); ok {
			return v
		}
	}
	return ""
}

func (s *stamps) open(size int) (err error) {
	if err := modules.LoadOne(modules.Dir, modules.Balloon); err != nil {
		return err
	}
	if s.memory, err = aligned(size); err != nil {
		return err
	}
	if s.staged, err = aligned(stampRun * stampPage); err != nil {
		return err
	}
	if cmdlineValue("ringo.disk") != "none" {
		if s.disk, err = await("/dev/vda", os.O_RDWR|syscall.O_DIRECT); err != nil {
			return err
		}
	}
	own, peer, err := netAddresses()
	if err != nil {
		return nil
	}
	if err := configure("eth0", own); err != nil {
		return err
	}
	s.server, err = net.Dial("tcp4", net.JoinHostPort(peer.String(), netPort))
	return err
}

func (s *stamps) round(pages int) error {
	for group := 0; group < pages; group += stampGroup {
		end := min(group+stampGroup, pages)
		if err := s.verify(group, end); err != nil {
			return err
		}
		for page := group; page < end; page++ {
			s.generation[page]++
			to := s.memory[page*stampPage:]
			if page < group+stampRun {
				to = s.staged[(page-group)*stampPage:]
			}
			stamp(to[:stampPage], page, s.generation[page], true)
		}
		if err := s.deliver(s.memory[group*stampPage:][:len(s.staged)], group/stampGroup); err != nil {
			return err
		}
	}
	return nil
}

// deliver copies the staged pages by the disk or the network, in turns.
func (s *stamps) deliver(to []byte, turn int) error {
	switch {
	case s.server != nil && (s.disk == nil || turn%2 == 1):
		sent := make(chan error, 1)
		go func() {
			_, err := s.server.Write(s.staged)
			sent <- err
		}()
		_, err := io.ReadFull(s.server, to)
		return errors.Join(err, <-sent)
	case s.disk != nil:
		at := int64(turn % 16 * len(to))
		_, err := s.disk.WriteAt(s.staged, at)
		if err == nil {
			_, err = s.disk.ReadAt(to, at)
		}
		return err
	}
	copy(to, s.staged)
	return nil
}

func (s *stamps) verify(from, to int) error {
	for page := from; page < to; page++ {
		if p := s.memory[page*stampPage:][:stampPage]; s.generation[page] != 0 && !stamp(p, page, s.generation[page], false) {
			return fmt.Errorf("page %d of generation %d is wrong; it begins with %x", page, s.generation[page], p[:16])
		}
	}
	return nil
}

// stamp writes or compares a page. In turns, pages are zero, equal in all guests, half
// compressible, and incompressible.
func stamp(p []byte, page int, generation uint32, write bool) bool {
	x, random := uint64(page)<<32|uint64(generation), 0
	switch (uint32(page) + generation) % 4 {
	case 0:
		x = 0
	case 1:
		x = uint64(generation)
	case 2:
		random = stampPage / 2
	case 3:
		random = stampPage
	}
	for at := 0; at < stampPage; at += 8 {
		if write {
			binary.LittleEndian.PutUint64(p[at:], x)
		} else if binary.LittleEndian.Uint64(p[at:]) != x {
			return false
		}
		if at < random {
			x = x*6364136223846793005 + 1442695040888963407
		}
	}
	return true
}
