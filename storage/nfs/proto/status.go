package proto

import (
	"errors"
	"fmt"
	"io/fs"

	"ringo/storage/share"
)

// Status is an error code of NFS or of its MOUNT protocol. Where versions 3 and 4 both have a code, they give it the
// same number.
type Status uint32

// The codes that the client tells apart.
const (
	ErrPerm          Status = 1
	ErrNoEntry       Status = 2
	ErrIO            Status = 5
	ErrAccess        Status = 13
	ErrExist         Status = 17
	ErrNotDir        Status = 20
	ErrIsDir         Status = 21
	ErrInvalid       Status = 22
	ErrFileTooBig    Status = 27
	ErrNoSpace       Status = 28
	ErrReadOnly      Status = 30
	ErrNameTooLong   Status = 63
	ErrNotEmpty      Status = 66
	ErrQuota         Status = 69
	ErrStale         Status = 70
	ErrBadHandle     Status = 10001
	ErrNotSupported  Status = 10004
	ErrServerFault   Status = 10006
	ErrDelay         Status = 10008
	ErrExpired       Status = 10011
	ErrLocked        Status = 10012
	ErrGrace         Status = 10013
	ErrHandleExpired Status = 10014
	ErrWrongSecurity Status = 10016
	ErrClientInUse   Status = 10017
	ErrMoved         Status = 10019
	ErrNoHandle      Status = 10020
	ErrMinorVersion  Status = 10021
	ErrStaleClient   Status = 10022
	ErrSymlink       Status = 10029
	ErrIllegal       Status = 10044
	ErrBadSession    Status = 10052
	ErrDeadSession   Status = 10078
)

const denied = "the NFS server denies access; if the export squashes root, give the squashed user access to the folder, or turn that off " +
	`(no_root_squash; on a Synology the squash "No mapping", on TrueNAS the maproot user root)`

var statuses = map[Status]struct {
	text string
	kind error
}{
	ErrPerm:          {denied, fs.ErrPermission},
	ErrAccess:        {denied, fs.ErrPermission},
	ErrReadOnly:      {"the export is read-only for this client; give it read and write access on the NAS", fs.ErrPermission},
	ErrWrongSecurity: {"the export demands Kerberos; allow the security flavor sys (AUTH_SYS) on the NAS", share.ErrRefused},
	ErrNoEntry:       {"there is no such file or folder", fs.ErrNotExist},
	ErrNotDir:        {"a part of the path is no folder", fs.ErrNotExist},
	ErrSymlink:       {"a part of the path is a symbolic link", fs.ErrNotExist},
	ErrExist:         {"it exists already", fs.ErrExist},
	ErrIsDir:         {"it is a folder", nil},
	ErrNotEmpty:      {"the folder is not empty", nil},
	ErrNameTooLong:   {"the name is too long for the NFS server", nil},
	ErrFileTooBig:    {"the file is too large for the file system of the NFS server", nil},
	ErrIO:            {"the NFS server reports an I/O error", share.ErrMedium},
	ErrNoSpace:       {"the share is full", share.ErrNoSpace},
	ErrQuota:         {"the quota on the share is used up", share.ErrNoSpace},
	ErrStale:         {"the file or the export is gone from the NFS server (stale file handle)", fs.ErrNotExist},
	ErrNotSupported:  {"the NFS server does not support the operation", errors.ErrUnsupported},
	ErrIllegal:       {"the NFS server does not know the operation", errors.ErrUnsupported},
	ErrServerFault:   {"the NFS server reports an internal error", nil},
	ErrMoved:         {"the export has moved to another NFS server, and Ringo follows no referrals; name that server in the URL", nil},
	ErrNoHandle:      {"the NFS server does not export the folder to this client", nil},
	ErrDelay:         {"the NFS server is busy", nil},
	ErrGrace:         {"the NFS server is in the grace period after its start", nil},
	ErrLocked:        {"another client has locked the file", nil},
	ErrClientInUse:   {"the NFS server does not let one client replace another", nil},
	ErrBadSession:    {"the NFS server has ended the session", nil},
}

func (s Status) Error() string {
	if known, ok := statuses[s]; ok {
		return known.text
	}
	return fmt.Sprintf("the NFS server answers with the error %d", uint32(s))
}

// Is maps a code to the errors of io/fs and storage/share.
func (s Status) Is(target error) bool { return target == statuses[s].kind }

// Err returns the status as an error, or nil for success.
func (s Status) Err() error {
	if s == 0 {
		return nil
	}
	return s
}

// StatusOf returns the code in an error; 0 if there is none.
func StatusOf(err error) Status {
	s, _ := errors.AsType[Status](err)
	return s
}

// Later reports whether the server asks the client to repeat the request after a pause.
func (s Status) Later() bool { return s == ErrDelay || s == ErrGrace }

// SessionLost reports whether the server has refused a request because it no longer knows the client or its session.
func (s Status) SessionLost() bool {
	return s == ErrBadSession || s == ErrDeadSession || s == ErrStaleClient || s == ErrExpired
}

// HandleLost reports whether a handle has to be looked up again. FreeBSD answers ErrNoHandle to a client that the export
// does not list.
func (s Status) HandleLost() bool {
	return s == ErrStale || s == ErrBadHandle || s == ErrHandleExpired || s == ErrNoHandle
}
