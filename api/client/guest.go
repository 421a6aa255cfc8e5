package client

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"

	v1 "ringo/api/v1"
)

// SetGuestPassword sets the password of a user in a guest.
func (v VMs) SetGuestPassword(ctx context.Context, name string, p v1.GuestPassword) error {
	return v.c.Do(ctx, http.MethodPost, vmPath(name)+"/guest/password", "", p, nil)
}

// StartInGuest starts a program in a guest.
func (v VMs) StartInGuest(ctx context.Context, name string, c v1.GuestCommand) (v1.GuestProcess, error) {
	return call[v1.GuestProcess](ctx, v.c, http.MethodPost, vmPath(name)+"/guest/processes", "", c)
}

// GuestProcess returns the state of a program that StartInGuest started. Its
// exit status and its output are returned only once.
func (v VMs) GuestProcess(ctx context.Context, name string, pid int64) (v1.GuestProcess, error) {
	return Get[v1.GuestProcess](ctx, v.c, vmPath(name)+"/guest/processes/"+fmt.Sprint(pid))
}

// Trim starts a task in which a guest discards the free blocks of its file systems.
func (v VMs) Trim(ctx context.Context, name string) (v1.Task, error) {
	return call[v1.Task](ctx, v.c, http.MethodPost, vmPath(name)+"/guest/trim", "", nil)
}

// ReadGuestFile copies a file of a guest to w.
func (v VMs) ReadGuestFile(ctx context.Context, name, path string, w io.Writer) error {
	a, err := v.c.open(ctx, vmPath(name)+"/guest/file?path="+url.QueryEscape(path))
	if err != nil {
		return err
	}
	defer a.Body.Close()
	n, err := io.Copy(w, io.LimitReader(a.Body, v1.MaxGuestFile+1))
	if err == nil && n > v1.MaxGuestFile {
		return fmt.Errorf("the file has more than %d MiB", v1.MaxGuestFile>>20)
	} else if err != nil {
		return fmt.Errorf("the copy has stopped after %d bytes: %w", n, err)
	}
	return nil
}

// WriteGuestFile creates or replaces a file in a guest. If content is an
// io.Closer, it is closed.
func (v VMs) WriteGuestFile(ctx context.Context, name, path string, content io.Reader) error {
	r, err := v.c.request(ctx, http.MethodPut, vmPath(name)+"/guest/file?path="+url.QueryEscape(path), content)
	if err != nil {
		return err
	}
	r.Header.Set("Content-Type", "application/octet-stream")
	return v.c.roundTrip(r, nil)
}
