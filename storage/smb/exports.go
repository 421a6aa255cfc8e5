package smb

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	"ringo/internal/limits"
	"ringo/storage/share"
	"ringo/storage/smb/wire"
)

// The list of shares is NetrShareEnum (MS-SRVS), by DCE/RPC on a named pipe.
const (
	pduRequest, pduResponse, pduFault, pduBind, pduBindAck = 0, 2, 3, 11, 12
	firstFragment, lastFragment                            = 1, 2
	pduHeader, responseHeader                              = 16, 24
	fragmentSize                                           = 4280
	opShareEnum                                            = 15

	// The UUIDs and versions of the interface, and of NDR.
	srvsvc = "\xc8\x4f\x32\x4b\x70\x16\xd3\x01\x12\x78\x5a\x47\xbf\x6e\xe1\x88\x03\x00\x00\x00"
	ndr    = "\x04\x5d\x88\x8a\xeb\x1c\xc9\x11\x9f\xe8\x08\x00\x2b\x10\x48\x60\x02\x00\x00\x00"

	// notFolder are the bits of a share's type that mark printers, devices, pipes and administrative shares.
	notFolder = 0x800000ff

	maxListBytes = 1 << 20
	maxComment   = 256
)

var (
	le          = binary.LittleEndian
	errLongList = errors.New("the server's list of shares is too long")
)

// Exports lists the shared folders of a server.
func Exports(ctx context.Context, c share.Config) ([]share.Export, error) {
	s, err := newServer(c)
	if err != nil {
		return nil, err
	}
	return s.exports(ctx)
}

func (s server) exports(caller context.Context) ([]share.Export, error) {
	ctx, cancel := context.WithTimeout(caller, min(s.Timeout, mountTimeout))
	defer cancel()
	m, err := s.mount(ctx, "IPC$")
	if err != nil {
		return nil, err
	}
	defer m.Fail(fs.ErrClosed)
	all, err := listShares(ctx, m)
	switch {
	case wire.StatusOf(err) != 0:
		return nil, fmt.Errorf("%w: it does not list its shares for %s: %v", share.ErrRefused, s.who(), err)
	case err != nil && ctx.Err() != nil && caller.Err() == nil:
		return nil, fmt.Errorf("%w: it has not listed its shares in time", share.ErrUnreachable)
	}
	return all, unrepeatable(err)
}

func listShares(ctx context.Context, m *mount) ([]share.Export, error) {
	pipe, err := m.Open(ctx, "srvsvc", wire.ReadData|wire.WriteData, wire.Existing)
	if err != nil {
		return nil, err
	}
	// One presentation context.
	if _, err := call(ctx, pipe, pduBind, pduBindAck, wire.Pack([]uint16{fragmentSize, fragmentSize, 0, 0, 1, 0, 0, 1}, []byte(srvsvc+ndr))); err != nil {
		return nil, err
	}
	// No server name; level 1 with an empty container; any length; no handle to resume.
	arguments := wire.Pack([]uint32{0, 1, 1, 0x20000, 0, 0, 0xffffffff, 0})
	results, err := call(ctx, pipe, pduRequest, pduResponse, wire.Pack(uint32(len(arguments)), uint16(0), uint16(opShareEnum), arguments))
	if err != nil {
		return nil, err
	}
	return parseShares(results)
}

// call sends a PDU, and joins the fragments of its answer.
func call(ctx context.Context, pipe *wire.File, kind, answer byte, body []byte) (results []byte, err error) {
	head := wire.Pack([]byte{5, 0, kind, firstFragment | lastFragment, 0x10, 0, 0, 0}, uint16(pduHeader+len(body)), uint16(0), uint32(1+kind))
	if err := pipe.Write(ctx, append(head, body...), 0); err != nil {
		return nil, err
	}
	var have []byte
	for total, buffer := 0, make([]byte, fragmentSize); total <= maxListBytes; {
		if len(have) < pduHeader || len(have) < int(le.Uint16(have[8:])) {
			n, err := pipe.Read(ctx, buffer, 0)
			if err == io.EOF {
				return nil, wire.ErrMalformed
			} else if err != nil {
				return nil, err
			}
			have, total = append(have, buffer[:n]...), total+n
			continue
		}
		size := int(le.Uint16(have[8:]))
		switch {
		case have[2] == pduFault:
			return nil, wire.ErrAccessDenied
		case have[2] != answer || size < responseHeader:
			return nil, wire.ErrMalformed
		}
		results = append(results, have[responseHeader:size]...)
		if have[3]&lastFragment != 0 {
			return results, nil
		}
		have = have[size:]
	}
	return nil, errLongList
}

// decoder reads NDR. Past the end it returns nothing.
type decoder struct {
	rest  []byte
	short bool
}

func (d *decoder) take(n uint64) (b []byte) {
	if padded := (n + 3) &^ 3; padded <= uint64(len(d.rest)) {
		b, d.rest = d.rest[:n], d.rest[padded:]
	} else {
		d.rest, d.short = nil, true
	}
	return b
}

func (d *decoder) word() uint32 {
	if b := d.take(4); b != nil {
		return le.Uint32(b)
	}
	return 0
}

// text reads the string to which a pointer refers.
func (d *decoder) text(pointer []byte) string {
	if le.Uint32(pointer) == 0 {
		return ""
	}
	d.take(8) // its capacity and offset
	return strings.TrimSuffix(wire.Text(d.take(2*uint64(d.word()))), "\x00")
}

func parseShares(results []byte) (all []share.Export, err error) {
	if len(results) < 4 {
		return nil, wire.ErrMalformed
	}
	switch code := le.Uint32(results[len(results)-4:]); code {
	case 0:
	case 5:
		return nil, wire.ErrAccessDenied
	default:
		return nil, fmt.Errorf("the server fails to list its shares, with error %d", code)
	}
	d := decoder{rest: results}
	d.take(16) // the level twice, the container's pointer, the count
	if d.word() != 0 {
		for entry := range slices.Chunk(d.take(12*uint64(d.word())), 12) {
			name, comment := d.text(entry), d.text(entry[8:])
			if le.Uint32(entry[4:])&notFolder == 0 && valid(name) && name != "." && !strings.Contains(name, "/") {
				all = append(all, share.Export{Path: "/" + name, Comment: limits.Cut(comment, maxComment)})
			}
		}
	}
	if d.short {
		return nil, wire.ErrMalformed
	}
	slices.SortFunc(all, func(a, b share.Export) int { return strings.Compare(a.Path, b.Path) })
	return all, nil
}
