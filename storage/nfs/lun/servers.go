package lun

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// A name or an address may lead to several servers of one file system. Each has its own clients, so only the server
// at which a key was registered can fence it. A server marker records which one that is. The keys of release 0.4 have
// none.

// ErrOtherServer is the cause of block.ErrUnproven if a key was registered at another server.
var ErrOtherServer = errors.New("the fenced node was connected to another NFS server, which this one cannot fence: " +
	"the share's address leads to several servers, or the NAS has failed over or was renamed")

const serverPrefix = "server-"

// serverMarker returns the name that says that a key is registered at this connection's server.
func (d directory) serverMarker(key uint64) string {
	return fmt.Sprintf("%s%016x-%x", serverPrefix, key, d.Session.Server())
}

// serverMarkers returns the names of the server markers of the selected keys.
func (l listing) serverMarkers(selected func(key uint64) bool) (names []string) {
	for _, e := range l {
		rest, isMarker := strings.CutPrefix(e.Name, serverPrefix)
		digits, _, _ := strings.Cut(rest, "-")
		if key, err := strconv.ParseUint(digits, 16, 64); isMarker && err == nil && selected(key) {
			names = append(names, e.Name)
		}
	}
	return names
}

func (l listing) serverMarkersOf(key uint64) []string {
	return l.serverMarkers(func(k uint64) bool { return k == key })
}

// orphans returns the server markers whose key is gone. A node of release 0.4 leaves one when it evicts a key.
func (l listing) orphans() []string {
	listed := slices.Concat(l.keys(registered), l.keys(retired))
	return l.serverMarkers(func(key uint64) bool { return !slices.Contains(listed, key) })
}

// elsewhere returns the markers which say that a key was registered at another server.
func (d directory) elsewhere(l listing, key uint64) []string {
	own := d.serverMarker(key)
	return slices.DeleteFunc(l.serverMarkersOf(key), func(name string) bool { return name == own })
}

// WaiveAborts implements block.Waiver. It removes the markers that have made the last Evict fail, so that the next one
// of any node succeeds. Nothing else needs a waiver, since a server confirms a fence of its own clients in the end.
func (r *Registry) WaiveAborts(ctx context.Context) (bool, error) {
	names := r.unproven.Load()
	if names == nil || len(*names) == 0 {
		return false, nil
	}
	if err := r.link.Load().remove(ctx, *names...); err != nil {
		return false, err
	}
	r.unproven.CompareAndSwap(names, nil)
	return true, nil
}
