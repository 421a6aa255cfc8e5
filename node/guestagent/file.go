package guestagent

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"ringo/api/errcode"
	"ringo/api/v1"
)

const (
	// filePiece is the bytes of one read or write. Other requests can come between two of them.
	filePiece = 45 << 10
	// copyTimeout bounds the copy of one file.
	copyTimeout = time.Hour
)

// ErrFileTooLarge is the error for a file above v1.MaxGuestFile.
var ErrFileTooLarge = errcode.TooLarge.New(fmt.Sprintf("the file has more than %d MiB", v1.MaxGuestFile>>20), "copy it over the network")

// withFile opens a file of the guest for f, and closes it also if ctx has ended.
func (c *Client) withFile(ctx context.Context, path, mode string, f func(ctx context.Context, handle int64) error) error {
	var handle int64
	if err := c.call(context.WithoutCancel(ctx), "guest-file-open", map[string]string{"path": path, "mode": mode}, &handle); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, copyTimeout)
	defer cancel()
	err := f(ctx, handle)
	closed := c.callSlowly(context.WithoutCancel(ctx), "guest-file-close", map[string]int64{"handle": handle}, nil)
	if err == nil {
		return closed // it writes the guest's buffer
	}
	return err
}

func (c *Client) callSlowly(ctx context.Context, command string, arguments, result any) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	return c.converse(ctx, func(call caller) error { return call(command, arguments, result, slowTimeout) })
}

// ReadFile copies a file of the guest to w.
func (c *Client) ReadFile(ctx context.Context, path string, w io.Writer) error {
	return c.withFile(ctx, path, "rb", func(ctx context.Context, handle int64) error {
		for size := 0; ; {
			var piece struct {
				Count int
				Data  []byte `json:"buf-b64"`
				EOF   bool
			}
			err := c.callSlowly(ctx, "guest-file-read", map[string]int64{"handle": handle, "count": filePiece}, &piece)
			size += len(piece.Data)
			switch {
			case err != nil:
				return err
			case piece.Count != len(piece.Data) || piece.Count == 0 && !piece.EOF:
				return ErrReply
			case size > v1.MaxGuestFile:
				return ErrFileTooLarge
			}
			if _, err := w.Write(piece.Data); err != nil || piece.EOF {
				return err
			}
		}
	})
}

// WriteFile creates or replaces a file of the guest with the content of r.
func (c *Client) WriteFile(ctx context.Context, path string, r io.Reader) error {
	opened := false
	err := c.withFile(ctx, path, "wb", func(ctx context.Context, handle int64) error {
		opened = true
		_, err := io.CopyBuffer(&fileWriter{ctx: ctx, client: c, handle: handle}, struct{ io.Reader }{r}, make([]byte, filePiece))
		return err
	})
	if err != nil && opened {
		return fmt.Errorf("the file in the guest is incomplete: %w", err)
	}
	return err
}

// fileWriter writes pieces of up to filePiece to an open file.
type fileWriter struct {
	ctx    context.Context
	client *Client
	handle int64
	size   int
}

var errShortWrite = errors.New("it was written only partly")

func (w *fileWriter) Write(p []byte) (int, error) {
	w.size += len(p)
	if w.size > v1.MaxGuestFile {
		return 0, ErrFileTooLarge
	}
	var written struct{ Count int }
	if err := w.client.callSlowly(w.ctx, "guest-file-write", map[string]any{"handle": w.handle, "buf-b64": p}, &written); err != nil {
		return 0, err
	}
	if written.Count != len(p) {
		return 0, fmt.Errorf("%w: %w", ErrRefused, errShortWrite)
	}
	return len(p), nil
}
