package discovery

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/storage/share"
	"ringo/storage/share/mount"
)

const (
	maxShares    = 512
	maxURL       = 1024
	shareTimeout = 25 * time.Second
)

// Shares lists the exports or the shares of a server.
func (f *Finder) Shares(ctx context.Context, q v1.ShareQuery) (v1.FoundShares, error) {
	found := v1.FoundShares{Shares: []v1.FoundShare{}}
	c, err := f.NAS.Config(strings.TrimSpace(q.URL), q.Secret)
	switch {
	case err != nil:
		return found, fault.Field("url", "%v", err)
	case c.User == "" && q.Secret != "":
		return found, fault.Field("secret", "only an SMB user has a password; write smb://USER@HOST")
	case c.User != "" && q.Secret == "":
		return found, fault.Field("secret", "the SMB user needs a password")
	}
	if err := fault.Reserve(f.Heap, heapBytes, "a list of shares"); err != nil {
		return found, err
	}
	defer f.Heap.Give(heapBytes)
	ctx, cancel := context.WithTimeout(ctx, shareTimeout)
	defer cancel()
	all, err := mount.Exports(ctx, c)
	switch {
	case errors.Is(err, share.ErrRefused):
		return found, errcode.Conflict.New(err.Error(), "")
	case errors.Is(err, context.DeadlineExceeded):
		return found, errcode.Timeout.New(share.ErrUnreachable.Error(), "")
	case err != nil:
		return found, errcode.PeerFailed.New(err.Error(), "")
	}
	slices.SortFunc(all, func(a, b share.Export) int { return strings.Compare(a.Path, b.Path) })
	for _, e := range all {
		c.Path = e.Path
		url := c.String()
		if _, err := share.ParseURL(url); err != nil || len(url) > maxURL || len(found.Shares) == maxShares {
			found.Partial = true
		} else {
			found.Shares = append(found.Shares, v1.FoundShare{URL: url, Comment: sanitize(e.Comment)})
		}
	}
	return found, nil
}
