package client

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"ringo/api/v1"
)

// Files reads the files in a backup or a snapshot. The first request starts a helper VM on the node, and takes some
// seconds.
//
// A path is "/etc" as the guest sees it, "C:/Users", or "NAME:/etc" in the file system of that name. It has the escapes of
// v1.FileEntry.Name.
type Files struct {
	c      *Client
	source v1.FileSource
}

// Files returns the operations on the files of a source.
func (c *Client) Files(source v1.FileSource) Files { return Files{c, source} }

// Of returns the files of the very backup that a listing has shown, also once there is a newer one.
func (f Files) Of(l v1.FileListing) Files {
	f.source.Target, f.source.Backup = l.Target, l.Backup
	return f
}

// List returns the file systems for the empty path. For a folder it returns the page of entries behind the name after.
func (f Files) List(ctx context.Context, path, after string) (v1.FileListing, error) {
	return Get[v1.FileListing](ctx, f.c, f.address("", url.Values{"path": {path}, "after": {after}}))
}

// Open begins the download of a file or a folder, in a format such as v1.FileFormatZip. A download that the node cannot
// complete ends with an error, and never with io.EOF.
func (f Files) Open(ctx context.Context, path, format string) (io.ReadCloser, error) {
	a, err := f.c.open(ctx, f.address("/content", url.Values{"path": {path}, "format": {format}}))
	if err != nil {
		return nil, err
	}
	return a.Body, nil
}

// Close ends the helper VM now, with the downloads that it serves. Otherwise it ends after ten idle minutes.
func (f Files) Close(ctx context.Context) error {
	return f.c.Do(ctx, http.MethodDelete, f.address("", url.Values{}), "", nil, nil)
}

func (f Files) address(below string, query url.Values) string {
	s := &f.source
	owner := "/v1/backup-targets/" + url.PathEscape(s.Target)
	if s.VM != "" {
		owner = vmPath(s.VM)
		query.Set("target", s.Target)
		query.Set("snapshot", s.Snapshot)
	}
	var disks []string
	for _, n := range s.Disks {
		disks = append(disks, strconv.Itoa(n))
	}
	query.Set("backup", s.Backup)
	query.Set("disks", strings.Join(disks, ","))
	for name := range query {
		if query.Get(name) == "" {
			query.Del(name)
		}
	}
	return owner + "/files" + below + "?" + query.Encode()
}
