package proto

import (
	"context"
	"strings"
	"time"
)

// Program is the RPC program of NFS.
const Program = 100003

// Limits of what a server may send.
const (
	MaxHandle = 128
	MaxName   = 1024
	// MaxChunk is the most that a Client reads or writes at once.
	MaxChunk = 256 << 10
	// ListingBytes is the size of one page of a directory.
	ListingBytes = 32 << 10
)

// Modes of new files and directories.
const FileMode, DirMode = 0o600, 0o700

// A Handle identifies a file on a server. It usually stays valid when the server restarts.
type Handle string

// Type is the type of a file, such as regular or directory.
type Type uint32

// The types that matter here.
const (
	Regular   Type = 1
	Directory Type = 2
)

// Attr are the attributes of a file.
type Attr struct {
	Type     Type
	Size     uint64
	FileID   uint64
	Modified time.Time
}

// Entry is a name in a directory. Its Type is 0 if the server has sent no attributes.
type Entry struct {
	Name string
	Attr
}

// ValidName reports whether a name that a server has listed is a possible directory entry.
func ValidName(name string) bool { return name != "" && !strings.ContainsAny(name, "/\x00") }

// Cursor is a position in a directory. The zero value is its start.
type Cursor struct {
	Cookie, Verifier uint64
	End              bool
}

// Written is the result of a write.
type Written struct {
	Count  int
	Stable bool
	// Verifier changes when the server may have lost the writes that were not stable.
	Verifier uint64
}

// Client offers the file operations of one connection, in either version of the protocol. It never repeats a request.
// Once a call has returned because its context ended, the Client no longer uses the call's buffers.
type Client interface {
	Attr(ctx context.Context, file Handle) (Attr, error)
	Lookup(ctx context.Context, dir Handle, name string) (Handle, Attr, error)
	// ReadDir returns a page of entries, and advances the cursor.
	ReadDir(ctx context.Context, dir Handle, at *Cursor) ([]Entry, error)
	// Chunk returns the most bytes that one Read or Write can transfer in a file's file system.
	Chunk(ctx context.Context, file Handle) (int, error)
	// Read may return fewer than len(p) bytes even before the end of the file.
	Read(ctx context.Context, file Handle, p []byte, offset uint64) (n int, end bool, err error)
	Write(ctx context.Context, file Handle, p []byte, offset uint64, stable bool) (Written, error)
	Commit(ctx context.Context, file Handle) (verifier uint64, err error)
	// Create makes an empty file, and fails if the name exists.
	Create(ctx context.Context, dir Handle, name string) (Handle, error)
	MakeDir(ctx context.Context, dir Handle, name string) error
	Remove(ctx context.Context, dir Handle, name string, kind Type) error
	Rename(ctx context.Context, dir Handle, name string, toDir Handle, toName string) error
	Link(ctx context.Context, file, toDir Handle, toName string) error
	Space(ctx context.Context, file Handle) (total, free uint64, err error)
}
