package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"sync"

	"github.com/pierrec/lz4/v4"

	qemutests "ringo/qemu-tests"
	"ringo/qemu-tests/tiny"
)

// programPages are real ones, from all over QEMU's program, that LZ4 compresses to 40 to 60 %.
var programPages = sync.OnceValue(func() *tiny.Content {
	path, err := exec.LookPath(qemutests.QEMU)
	end(err)
	program, err := os.ReadFile(path)
	end(err)
	var halved [][]byte
	block := make([]byte, lz4.CompressBlockBound(pageBytes))
	for page := range slices.Chunk(program, pageBytes) {
		if n, _ := lz4.CompressBlock(page, block, nil); n >= pageBytes*4/10 && n <= pageBytes*6/10 {
			halved = append(halved, page)
		}
	}
	if halved == nil {
		end(fmt.Errorf("%s has no page that LZ4 halves", path))
	}
	var c tiny.Content
	for at := 0; at < len(c); at += pageBytes {
		copy(c[at:], halved[at*len(halved)/len(c)])
	}
	return &c
})

// noise does not compress.
func noise() *tiny.Content {
	var c tiny.Content
	_, _ = rand.NewChaCha8([32]byte{}).Read(c[:]) // it never fails
	return &c
}
