package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"

	"ringo/api/v1"
	"ringo/storage/sparse"
)

// copySize is how much of a download is written at once, in bytes.
const copySize = 256 << 10

// Download writes the content of a volume to a writer. It resumes after a
// broken connection.
func (c *Client) Download(ctx context.Context, volume string, to io.Writer, progress func(done, total uint64)) error {
	blank := make([]byte, copySize)
	d := download{client: c, volume: volume, progress: progress, write: func(_, zeroes uint64, data []byte) (err error) {
		for zeroes > 0 {
			n := min(zeroes, copySize)
			if _, err := to.Write(blank[:n]); err != nil {
				return err
			}
			if err := ctx.Err(); err != nil {
				return err
			}
			zeroes -= n
		}
		if len(data) > 0 {
			_, err = to.Write(data)
		}
		return err
	}}
	return d.run(ctx)
}

// DownloadFile downloads a volume into a regular file, whose content it
// replaces. Zeroes become holes if the file system supports them.
func (c *Client) DownloadFile(ctx context.Context, volume string, to *os.File, progress func(done, total uint64)) error {
	if err := to.Truncate(0); err != nil {
		return err
	}
	d := download{client: c, volume: volume, progress: progress, write: func(at, zeroes uint64, p []byte) error {
		for at += zeroes; len(p) > 0; { // older nodes send zeroes as data
			skipped, data := sparse.NextRun(p, at)
			if _, err := to.WriteAt(data, int64(at)+int64(skipped)); err != nil {
				return err
			}
			p, at = p[skipped+len(data):], at+uint64(skipped+len(data))
		}
		return nil
	}}
	if err := d.run(ctx); err != nil {
		return err
	}
	return to.Truncate(int64(d.done))
}

// download is the state of one, across its requests.
type download struct {
	client   *Client
	volume   string
	write    func(at, zeroes uint64, data []byte) error // the data follows the zeroes
	progress func(done, total uint64)

	done, total uint64
	tag         string
	sparse      bool // the node answers with a sparse stream
}

func (d *download) run(ctx context.Context) error {
	first := true
	return d.client.persist(ctx, func() (bool, error) {
		before := d.done
		err := d.rest(ctx)
		// Only later can a conflict be with this download's own broken request.
		if e, ok := errors.AsType[*v1.Error](err); ok && first && e.Status == http.StatusConflict {
			err = final{err}
		}
		first = false
		return d.done > before, err
	})
}

// rest requests the part that is still missing, and writes it.
func (d *download) rest(ctx context.Context) error {
	r, err := d.request(ctx)
	if err != nil {
		return err
	}
	a, err := d.client.send(r)
	if err != nil {
		return err
	}
	defer a.Body.Close()
	if d.done == 0 {
		d.tag, d.total, d.sparse = a.Header.Get("ETag"), uint64(a.ContentLength), a.Header.Get("Content-Type") == v1.SparseType
		if d.sparse {
			if d.total, err = strconv.ParseUint(a.Header.Get(v1.VolumeSizeHeader), 10, 63); err != nil {
				return fmt.Errorf("header %s: %w", v1.VolumeSizeHeader, err)
			}
		}
	}
	body := io.Reader(a.Body)
	if d.sparse {
		body = sparse.NewDecoder(body, d.total-d.done)
	}
	err = sparse.Copy(body, make([]byte, copySize), func(zeroes uint64, data []byte) error {
		if err := d.write(d.done, zeroes, data); err != nil {
			return fmt.Errorf("%w: %w", errLocal, err)
		}
		d.done += zeroes + uint64(len(data))
		if d.progress != nil {
			d.progress(d.done, d.total)
		}
		return nil
	})
	if err == nil && d.done < d.total {
		err = io.ErrUnexpectedEOF
	}
	return err
}

// request builds the next request. A resumed download asks for the same format
// as the node's first answer had. A node that was updated meanwhile has another
// ETag.
func (d *download) request(ctx context.Context) (*http.Request, error) {
	r, err := d.client.request(ctx, http.MethodGet, "/v1/volumes/"+d.volume+"/content", nil)
	if err != nil {
		return nil, err
	}
	if d.done > 0 {
		r.Header.Set("If-Match", d.tag)
	}
	if d.done > 0 && !d.sparse {
		r.Header.Set("Range", fmt.Sprintf("bytes=%d-", d.done))
		return r, nil
	}
	r.Header.Set("Accept", v1.SparseType+", application/octet-stream")
	if d.done > 0 {
		r.URL.RawQuery = fmt.Sprintf("offset=%d", d.done)
	}
	return r, nil
}
