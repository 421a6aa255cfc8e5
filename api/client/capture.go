package client

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strconv"

	"ringo/api/v1"
)

// Capture writes the packets of a VM's NIC to w as a pcap file, until a limit is reached or ctx ends.
// The file is valid after each write. With an error, the result has only the number of packets.
func (v VMs) Capture(ctx context.Context, name string, nic int, c v1.Capture, w io.Writer) (v1.CaptureResult, error) {
	query := captureQuery(c)
	query.Set("nic", strconv.Itoa(nic))
	return v.c.capture(ctx, vmPath(name)+"/capture?"+query.Encode(), w)
}

// Capture is like VMs.Capture, for one of the node's uplinks.
func (n Node) Capture(ctx context.Context, uplink string, c v1.Capture, w io.Writer) (v1.CaptureResult, error) {
	return n.c.capture(ctx, "/v1/nics/"+url.PathEscape(uplink)+"/capture?"+captureQuery(c).Encode(), w)
}

func captureQuery(c v1.Capture) url.Values {
	query := url.Values{"filter": {c.Filter}}
	for name, n := range map[string]uint64{"count": c.Count, "size": c.Size, "seconds": c.Seconds, "snap-length": c.SnapLength} {
		if n != 0 {
			query.Set(name, strconv.FormatUint(n, 10))
		}
	}
	return query
}

func (c *Client) capture(ctx context.Context, path string, w io.Writer) (result v1.CaptureResult, err error) {
	a, err := c.open(ctx, path)
	if err != nil {
		return result, err
	}
	defer a.Body.Close()
	if result.Packets, err = copyRecords(w, a.Body); err != nil {
		return result, err
	}
	if json.Unmarshal([]byte(a.Trailer.Get(v1.CaptureTrailer)), &result) != nil {
		return result, errors.New("the capture has broken off")
	}
	return result, nil
}

// copyRecords copies a pcap file by whole records, and counts them.
func copyRecords(w io.Writer, from io.Reader) (count uint64, err error) {
	const fileHeader, recordHeader, lengthAt, maxRecord = 24, 16, 8, 512 << 10
	r := bufio.NewReaderSize(from, maxRecord)
	pass := func(size int) error {
		whole, err := r.Peek(size)
		if errors.Is(err, io.EOF) {
			return io.ErrUnexpectedEOF
		}
		if err == nil {
			_, err = w.Write(whole)
		}
		if err == nil {
			_, err = r.Discard(size)
		}
		return err
	}
	for err = pass(fileHeader); err == nil; {
		var header []byte
		if header, err = r.Peek(recordHeader); len(header) == 0 && errors.Is(err, io.EOF) {
			return count, nil
		} else if err != nil {
			break
		}
		size := binary.LittleEndian.Uint32(header[lengthAt:])
		if size > maxRecord-recordHeader {
			return count, fmt.Errorf("the capture has a packet of %d bytes", size)
		}
		if err = pass(recordHeader + int(size)); err == nil {
			count++
		}
	}
	return count, err
}
