package client

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"

	v1 "ringo/api/v1"
)

// Parallel returns a client for many requests at once. It has up to n connections of its own, and keeps them open. The
// caller closes it.
func (c *Client) Parallel(n int) *Client {
	other := *c
	if t, ok := c.http.Transport.(*http.Transport); ok {
		t = t.Clone()
		t.MaxConnsPerHost, t.MaxIdleConnsPerHost = n, n
		if dial := t.DialContext; dial != nil {
			t.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := dial(ctx, network, address)
				if err != nil {
					return nil, err
				}
				return &bulkConn{Conn: conn, in: bufio.NewReaderSize(conn, bulkBuffer)}, nil
			}
		}
		other.http = &http.Client{Transport: t}
	}
	return &other
}

const bulkBuffer = 256 << 10

// bulkConn reads many TLS records with one system call. Package tls alone makes one for each 16 KiB.
type bulkConn struct {
	net.Conn
	in *bufio.Reader
}

func (c *bulkConn) Read(p []byte) (int, error) { return c.in.Read(p) }

func exportDiskPath(vm, id string, disk int) string {
	return fmt.Sprintf("%s/exports/%s/disks/%d", vmPath(vm), url.PathEscape(id), disk)
}

// Extents lists ranges of an export's disk from an offset on. kind is v1.ExtentsAllocated or v1.ExtentsChanged.
func (x Exports) Extents(ctx context.Context, vm, id string, disk int, kind string, from uint64) (v1.Extents, error) {
	return x.c.extents(ctx, fmt.Sprintf("%s/extents?kind=%s&offset=%d", exportDiskPath(vm, id, disk), url.QueryEscape(kind), from))
}

// ReadRange returns a reader of some bytes of an export's disk. It resumes after a broken connection.
func (x Exports) ReadRange(ctx context.Context, vm, id string, disk int, offset, length uint64) (io.ReadCloser, error) {
	return x.c.openRange(ctx, exportDiskPath(vm, id, disk)+"/data", offset, length)
}

// VolumeHandles groups the requests that read and write a volume at any offset.
type VolumeHandles struct{ c *Client }

// VolumeHandles returns the requests for open volumes.
func (c *Client) VolumeHandles() VolumeHandles { return VolumeHandles{c} }

func handlePath(id string) string { return "/v1/volume-handles/" + url.PathEscape(id) }

// Open opens the volume POOL/NAME. All requests for the handle must go to the same node.
func (h VolumeHandles) Open(ctx context.Context, volume string, n v1.NewVolumeHandle) (v1.VolumeHandle, error) {
	return call[v1.VolumeHandle](ctx, h.c, http.MethodPost, "/v1/volumes/"+inPool(volume)+"/handles", "", n)
}

// Extents lists the allocated ranges from an offset on.
func (h VolumeHandles) Extents(ctx context.Context, id string, from uint64) (v1.Extents, error) {
	return h.c.extents(ctx, fmt.Sprintf("%s/extents?offset=%d", handlePath(id), from))
}

// ReadRange returns a reader of some bytes of the volume. It resumes after a broken connection.
func (h VolumeHandles) ReadRange(ctx context.Context, id string, offset, length uint64) (io.ReadCloser, error) {
	return h.c.openRange(ctx, handlePath(id)+"/data", offset, length)
}

// Write stores whole sectors, at most v1.MaxVolumeWrite bytes.
//
// It is not repeated after a broken connection. The first attempt might still be on its way, and would then overwrite
// what the caller writes next.
func (h VolumeHandles) Write(ctx context.Context, id string, offset uint64, data []byte) error {
	// After an early answer the transport may still read the body, so it gets a copy.
	r, err := h.c.request(ctx, http.MethodPatch, fmt.Sprintf("%s/data?offset=%d", handlePath(id), offset), bytes.NewReader(bytes.Clone(data)))
	if err != nil {
		return err
	}
	r.Header.Set("Content-Type", "application/octet-stream")
	return h.c.roundTrip(r, nil)
}

// Zero makes a range read as zeroes. Like Write, it is not repeated.
func (h VolumeHandles) Zero(ctx context.Context, id string, z v1.ZeroRange) error {
	return h.c.Do(ctx, http.MethodPost, handlePath(id)+"/zeroes", "", z, nil)
}

// Flush makes the completed writes stable.
func (h VolumeHandles) Flush(ctx context.Context, id string) error {
	return h.c.Do(ctx, http.MethodPost, handlePath(id)+"/flush", "", nil, nil)
}

// Close flushes the volume, and ends the handle. If it fails, writes may be lost, and reads may have been wrong.
func (h VolumeHandles) Close(ctx context.Context, id string) error {
	return h.c.Do(ctx, http.MethodDelete, handlePath(id), "", nil, nil)
}

func (c *Client) extents(ctx context.Context, path string) (list v1.Extents, err error) {
	err = c.persist(ctx, func() (progress bool, err error) {
		list, err = Get[v1.Extents](ctx, c, path)
		return false, err
	})
	return list, err
}

func (c *Client) openRange(ctx context.Context, path string, offset, length uint64) (io.ReadCloser, error) {
	r := &rangeReader{ctx: ctx, c: c, path: path, at: offset, end: offset + length}
	if err := c.persist(ctx, func() (progress bool, err error) { return false, r.request() }); err != nil {
		return nil, err
	}
	return r, nil
}

// rangeReader reads a range of a disk. After a failure it asks for the rest.
type rangeReader struct {
	ctx     context.Context
	c       *Client
	path    string
	at, end uint64
	body    io.ReadCloser // nil without a request
}

// Read implements io.Reader.
func (r *rangeReader) Read(p []byte) (n int, err error) {
	if r.at == r.end {
		return 0, io.EOF
	}
	p = p[:min(uint64(len(p)), r.end-r.at)]
	err = r.c.persist(r.ctx, func() (progress bool, err error) {
		if r.body == nil {
			if err := r.request(); err != nil {
				return false, err
			}
		}
		if n, err = r.body.Read(p); err != nil {
			_ = r.Close()
		}
		if n > 0 {
			return true, nil
		}
		return false, err
	})
	r.at += uint64(n)
	return n, err
}

func (r *rangeReader) request() error {
	q, err := r.c.request(r.ctx, http.MethodGet, r.path, nil)
	if err != nil {
		return err
	}
	wanted := fmt.Sprintf("%d-%d", r.at, r.end-1)
	q.Header.Set("Range", "bytes="+wanted)
	a, err := r.c.send(q)
	if err != nil {
		return err
	}
	// Bytes from another place would corrupt a backup without a trace.
	got, _, _ := strings.Cut(a.Header.Get("Content-Range"), "/")
	if got != "bytes "+wanted || a.ContentLength != int64(r.end-r.at) {
		_ = a.Body.Close()
		return final{fmt.Errorf("asked for the bytes %s, and got %.64q with a length of %d", wanted, got, a.ContentLength)}
	}
	r.body = a.Body
	return nil
}

// Close implements io.Closer.
func (r *rangeReader) Close() error {
	if r.body == nil {
		return nil
	}
	body := r.body
	r.body = nil
	return body.Close()
}
