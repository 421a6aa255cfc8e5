package client

import (
	"context"
	"net/http"
	"net/url"

	"ringo/api/v1"
)

// Shares groups the requests for the NFS exports and SMB shares that the nodes
// know by name.
type Shares struct{ c *Client }

// Shares returns the requests for shares.
func (c *Client) Shares() Shares { return Shares{c} }

func sharePath(name string) string { return "/v1/shares/" + url.PathEscape(name) }

// List returns the shares, with their state as all nodes see it.
func (s Shares) List(ctx context.Context) ([]v1.ShareStatus, error) {
	return Get[[]v1.ShareStatus](ctx, s.c, "/v1/shares")
}

// Local returns the shares, with their state as the answering node sees it.
func (s Shares) Local(ctx context.Context) ([]v1.ShareStatus, error) {
	return Get[[]v1.ShareStatus](ctx, s.c, "/v1/shares?local=true")
}

// Put adds or replaces a share. It fails if the node cannot read the share.
func (s Shares) Put(ctx context.Context, name string, share v1.Share) (v1.Applied, error) {
	return call[v1.Applied](ctx, s.c, http.MethodPut, sharePath(name), "", share)
}

// Delete removes a share from the settings, and leaves its files alone. It
// fails if anything still refers to the share.
func (s Shares) Delete(ctx context.Context, name string) (v1.Applied, error) {
	return call[v1.Applied](ctx, s.c, http.MethodDelete, sharePath(name), "", nil)
}

// Folder lists a folder of a share. The folder "" is the share's root.
func (s Shares) Folder(ctx context.Context, name, folder string) (v1.ShareFolder, error) {
	return Get[v1.ShareFolder](ctx, s.c, sharePath(name)+"/files?folder="+url.QueryEscape(folder))
}

// Library lists the ISOs and disk images on the shares.
func (s Shares) Library(ctx context.Context) (v1.Library, error) {
	return Get[v1.Library](ctx, s.c, "/v1/library")
}

// Fetch starts a task in which the node creates a volume from a URL or from a
// file on a share. Repeating the request resumes an interrupted fetch.
func (v Volumes) Fetch(ctx context.Context, f v1.Fetch) (v1.Task, error) {
	return call[v1.Task](ctx, v.c, http.MethodPost, "/v1/fetches", "", f)
}
