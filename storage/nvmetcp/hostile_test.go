package nvmetcp

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/internal/crc32c"
	"ringo/storage/block"
	"ringo/storage/disktest"
	"ringo/storage/nvmetcp/memtarget"
)

// TestBadPDUs changes one field of a target's PDUs. Each change must cost the controller.
func TestBadPDUs(t *testing.T) {
	add := func(at int, n uint32) func([]byte) {
		return func(h []byte) { le.PutUint32(h[at:], le.Uint32(h[at:])+n) }
	}
	for name, c := range map[string]struct {
		op     block.Op
		kind   byte
		change func(header []byte)
	}{
		"data for another command": {block.Read, pduC2HData, add(8, 0x100)},
		"data at another offset":   {block.Read, pduC2HData, add(12, 4)},
		"too much data": {block.Read, pduC2HData, func(h []byte) {
			add(16, 1<<20)(h)
			add(4, 1<<20)(h)
		}},
		"lengths that differ":    {block.Read, pduC2HData, add(4, 4)},
		"success before the end": {block.Read, pduC2HData, func(h []byte) { h[1] |= flagLast | flagSuccess }},
		"no data digest":         {block.Read, pduC2HData, func(h []byte) { h[1] &^= flagDataDigest }},
		"R2T for a read": {block.Read, pduC2HData, func(h []byte) {
			h[0] = pduR2T
			le.PutUint32(h[4:], 28)
		}},
		"R2T beyond the end":    {block.Write, pduR2T, add(16, 1<<20)},
		"R2T at another offset": {block.Write, pduR2T, add(12, 512)},
		"success without the data": {block.Write, pduR2T, func(h []byte) {
			h[0] = pduResponse
			copy(h[20:], h[8:10])
		}},
		"answer to no command": {block.Write, pduResponse, add(20, 0xff)},
		"unknown type":         {block.Write, pduResponse, add(0, 5)},
	} {
		simulate(t, name, func(t *testing.T) {
			var armed atomic.Bool
			g, _ := newFake(t, func(f *memtarget.Target) {
				f.Tamper = func(h, data []byte) ([]byte, []byte) {
					if h[0] == c.kind && armed.Swap(false) {
						c.change(h)
					}
					return h, data
				}
			}).registry(t, 1, 10)
			synctest.Wait()
			armed.Store(true)
			require.ErrorIs(t, block.Do(g, &block.Request{Op: c.op, Length: 32 << 10, Pieces: [][]byte{make([]byte, 32<<10)}}), block.ErrUnanswered)
			require.True(t, slices.ContainsFunc(g.enrolled, func(c *controller) bool {
				return errors.Is(context.Cause(c.life), errProtocol)
			}))
		})
	}
}

// flipper changes one bit of what it reads, after a number of bytes.
type flipper struct {
	net.Conn
	after *atomic.Int64
}

func (f flipper) Read(p []byte) (int, error) {
	n, err := f.Conn.Read(p)
	if at := f.after.Add(-int64(n)) + int64(n); at >= 0 && at < int64(n) {
		p[at] ^= 1
	}
	return n, err
}

func TestDigests(t *testing.T) {
	for name, at := range map[string]int64{"header": 22, "data": 1000} {
		simulate(t, name, func(t *testing.T) {
			a := newFake(t)
			var after atomic.Int64
			after.Store(-1)
			dial := a.config.Dial
			a.config.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
				c, err := dial(ctx, network, address)
				return flipper{c, &after}, err
			}
			d, _ := a.disk(t, 1)
			require.NoError(t, write(d, 1))
			after.Store(at)
			requireContent(t, d, 1)
			synctest.Wait()
			require.Contains(t, d.Paths()[0].Why+d.Paths()[1].Why, errDigest.Error())
		})
	}
}

// FuzzTarget changes bytes of a session's PDUs, below the digests. Each 5 bytes of the input name a
// PDU, a place in it, and a value. All must end, and nothing beside the pieces may change.
func FuzzTarget(f *testing.F) {
	for pdu := range byte(60) {
		f.Add([]byte{pdu, 0, 16, 0, 0xff, pdu + 1, 0, 24 + pdu, 0, 0x80})
	}
	f.Fuzz(func(t *testing.T, input []byte) {
		synctest.Test(t, func(t *testing.T) {
			n := 0
			a := newFake(t, func(f *memtarget.Target) {
				f.Size = 128 << 10
				f.Tamper = func(h, data []byte) ([]byte, []byte) {
					for e := input; len(e) >= 5; e = e[5:] {
						switch at := int(le.Uint16(e[2:])) % (len(h) + len(data)); {
						case int(e[0]) != n:
						case at < len(h):
							h[at] ^= e[4]
						default:
							data[at-len(h)] ^= e[4]
						}
					}
					n++
					return h, data
				}
			})
			a.tolerant = true
			c := a.config
			c.Host = "nqn.a"
			c.Portals = c.Portals[:1]
			c.Log = nil
			c.WithoutDigests = len(input) > 1 && input[1]&1 != 0
			d, err := Open(t.Context(), c)
			if err != nil {
				return
			}
			defer d.Close()
			ctx, cancel := context.WithTimeout(t.Context(), defaultTimeouts.noPath)
			defer cancel()
			_ = d.Fence(ctx, 1, 2)
			memory := make([]byte, 3*96<<10)
			for _, op := range []block.Op{block.Write, block.Read, block.WriteZeroes, block.Discard, block.Flush} {
				_ = block.Do(d, &block.Request{Op: op, Length: 96 << 10, Pieces: [][]byte{memory[96<<10:][:96<<10]}})
			}
			require.Empty(t, bytes.Trim(append(memory[:96<<10:96<<10], memory[192<<10:]...), "\x00"))
		})
	})
}

// echo answers each command on a connection at once, and allocates nothing. It takes in-capsule data.
func echo(c net.Conn) {
	in, out := make([]byte, 8192), make([]byte, 8192)
	for {
		if _, err := io.ReadFull(c, in[:8]); err != nil {
			return
		}
		_, _ = io.ReadFull(c, in[8:le.Uint32(in[4:])])
		clear(out)
		n := uint32(28)
		out[0], out[1], out[2] = pduResponse, flagHeaderDigest, 24
		if in[8] == opRead {
			out[0] = pduC2HData
			out[1] = 15
			out[3] = 28
			n = 28 + 4096 + 4
			copy(out[8:], in[10:12])
			le.PutUint32(out[16:], 4096)
			le.PutUint32(out[n-4:], crc32c.Checksum(out[28:n-4]))
		} else {
			copy(out[20:], in[10:12])
		}
		le.PutUint32(out[4:], n)
		le.PutUint32(out[24:], crc32c.Checksum(out[:24]))
		_, _ = c.Write(out[:n])
	}
}

func TestNoAllocations(t *testing.T) {
	if disktest.Race {
		t.Skip("the race detector allocates")
	}
	ours, theirs := net.Pipe()
	var work sync.WaitGroup
	defer work.Wait()
	defer ours.Close()
	d := new(Disk)
	c := &controller{config: &d.config, life: t.Context(), io: newQueue(ours, framing{digests: true, align: 4}, 4, 4096)}
	c.transfer = 4096
	d.mode = d
	d.paths = []*path{{controller: c}}
	d.ns.info = block.Info{Size: 4096, Sector: 512}
	work.Go(func() { echo(theirs) })
	work.Go(func() { c.io.run(func(error) {}) })
	done := make(result, 1)
	batch := []*block.Request{{Length: 4096, Pieces: [][]byte{filled(1)}, Done: done}}
	require.Zero(t, testing.AllocsPerRun(200, func() {
		for op := range block.Flush + 1 {
			batch[0].Op = op
			d.Submit(0, batch)
			if <-done != nil {
				t.Fail()
			}
		}
	}))
}
