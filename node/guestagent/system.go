package guestagent

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"ringo/api/v1"
	"ringo/internal/limits"
	"ringo/node/log"
)

const (
	// MaxFileSystems is how many of a guest's file systems are taken.
	MaxFileSystems = 64
	// maxLabel bounds a name that the guest reports, in bytes.
	maxLabel = 128
)

// imageTypes are read-only file systems, which are always full.
var imageTypes = []string{"cdfs", "cramfs", "erofs", "iso9660", "squashfs", "udf"}

// System returns the names of the guest's operating system and kernel.
func (c *Client) System(ctx context.Context) (os, kernel string, err error) {
	var info struct {
		Name   span `json:"name"`
		Pretty span `json:"pretty-name"`
		Kernel span `json:"kernel-release"`
	}
	err = c.call(ctx, "guest-get-osinfo", nil, &info)
	if info.Pretty == nil {
		info.Pretty = info.Name
	}
	return info.Pretty.label(), info.Kernel.label(), err
}

// FileSystems returns the guest's writable file systems whose size is known, by mount point.
func (c *Client) FileSystems(ctx context.Context) (all []v1.GuestFileSystem, err error) {
	var list [4 * MaxFileSystems]struct { // encoding/json skips what an array has no room for
		Mountpoint, Type span
		Used             span `json:"used-bytes"`
		Total            span `json:"total-bytes"`
	}
	if err := c.call(ctx, "guest-get-fsinfo", nil, &list); err != nil {
		return nil, err
	}
	for _, x := range &list {
		size := x.Total.number()
		if size == 0 || len(all) == MaxFileSystems {
			continue
		}
		if kind := x.Type.label(); !slices.Contains(imageTypes, strings.ToLower(kind)) {
			all = append(all, v1.GuestFileSystem{Path: x.Mountpoint.label(), Type: kind, Size: size, Free: size - min(x.Used.number(), size)})
		}
	}
	slices.SortStableFunc(all, func(a, b v1.GuestFileSystem) int { return strings.Compare(a.Path, b.Path) })
	return all, nil
}

// label returns a string as one short, printable line.
func (s span) label() string {
	var text string
	if len(s) > 2*maxLabel {
		text = string(s[1 : 2*maxLabel]) // with its escapes
	} else if s != nil {
		text = s.text()
	}
	return limits.Cut(strings.ReplaceAll(log.Printable(text), "\n", " "), maxLabel)
}

// number returns 0 for anything but an unsigned integer.
func (s span) number() uint64 {
	if len(s) == 0 || len(s) > 19 {
		return 0
	}
	n, _ := strconv.ParseUint(string(s), 10, 64)
	return n
}
