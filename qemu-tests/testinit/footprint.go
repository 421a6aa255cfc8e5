package main

import (
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"os"

	"ringo/qemu-tests/modules"
)

// footprintBytes is the size of each of the two files.
const footprintBytes = 60 << 20

// takeFootprint makes the guest resemble a small server. It loads the balloon's driver and writes two
// files to RAM, both of this program's text: one is the same in all guests, the other in none.
func takeFootprint() error {
	text, err := os.ReadFile("/init")
	if err != nil {
		return err
	}
	text = text[:len(text)&^4095]
	return errors.Join(modules.LoadOne(modules.Dir, modules.Balloon),
		writeCopies("/tmp/programs", text, 0), writeCopies("/tmp/data", text, rand.Uint64()))
}

// writeCopies numbers the pages from first on, so that no two are equal.
func writeCopies(name string, text []byte, first uint64) error {
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	for left := footprintBytes; left > 0 && err == nil; left -= len(text) {
		for at := 0; at < len(text); at, first = at+4096, first+1 {
			binary.LittleEndian.PutUint64(text[at:], first)
		}
		_, err = f.Write(text[:min(left, len(text))])
	}
	return errors.Join(err, f.Close())
}
