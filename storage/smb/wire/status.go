package wire

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"ringo/storage/share"
)

// Status is an NTSTATUS other than success (MS-ERREF).
type Status uint32

// The values that the client tells apart.
const (
	pending             Status = 0x00000103
	bufferOverflow      Status = 0x80000005
	noMoreFiles         Status = 0x80000006
	noSuchFile          Status = 0xC000000F
	endOfFile           Status = 0xC0000011
	moreProcessing      Status = 0xC0000016
	ErrAccessDenied     Status = 0xC0000022
	ErrNameCollision    Status = 0xC0000035
	ErrSharingViolation Status = 0xC0000043
	ErrDeletePending    Status = 0xC0000056
	ErrLogonFailure     Status = 0xC000006D
	ErrWriteProtected   Status = 0xC00000A2
	ErrNotSupported     Status = 0xC00000BB
	ErrBadNetworkName   Status = 0xC00000CC
)

var (
	errLater       = errors.New("later")
	errSessionLost = errors.New("session lost")
)

var meanings = map[Status]struct {
	text string
	is   error
}{
	0x8000002D:          {"it is a symbolic link", nil},
	0xC0000002:          {"the server does not implement the request", errors.ErrUnsupported},
	0xC000000D:          {"the server finds a parameter invalid", errors.ErrUnsupported},
	noSuchFile:          {"no such file", fs.ErrNotExist},
	0xC0000010:          {"the file system does not support the request", errors.ErrUnsupported},
	ErrAccessDenied:     {"access is denied", fs.ErrPermission},
	0xC0000033:          {"the server does not allow the name", fs.ErrInvalid},
	0xC0000034:          {"no such file or folder", fs.ErrNotExist},
	ErrNameCollision:    {"it exists already", fs.ErrExist},
	0xC000003A:          {"no such folder", fs.ErrNotExist},
	0xC000003E:          {"the server reports a data error", share.ErrMedium},
	0xC000003F:          {"the server reports a CRC error", share.ErrMedium},
	ErrSharingViolation: {"another program has the file open", nil},
	0xC0000044:          {"the quota is used up; raise the user's or the share's quota on the NAS", share.ErrNoSpace},
	0xC0000054:          {"another program has locked the file", nil},
	ErrDeletePending:    {"it is being deleted", fs.ErrNotExist},
	0xC000005E:          {"the server reaches no domain controller", errLater},
	0xC0000064:          {"there is no such user", nil},
	0xC000006A:          {"the password is wrong", nil},
	ErrLogonFailure:     {"the user name or the password is wrong", nil},
	0xC000006E:          {"the account is restricted", nil},
	0xC000006F:          {"the account may not log on at this hour", nil},
	0xC0000070:          {"the account may not log on from this machine", nil},
	0xC0000071:          {"the password has expired", nil},
	0xC0000072:          {"the account is disabled", nil},
	0xC000007F:          {"the share is full; free some space on the NAS, or raise its quota", share.ErrNoSpace},
	0xC000009A:          {"the server lacks resources", errLater},
	0xC000009C:          {"the server reports a bad block", share.ErrMedium},
	ErrWriteProtected:   {"the file system is write-protected", fs.ErrPermission},
	0xC00000BA:          {"it is a folder", nil},
	ErrNotSupported:     {"the server does not support the request", errors.ErrUnsupported},
	0xC00000C9:          {"the share was disconnected", errSessionLost},
	ErrBadNetworkName:   {"there is no such share", nil},
	0xC00000CF:          {"the server is paused", errLater},
	0xC00000D0:          {"the server takes no more connections", errLater},
	0xC00000E9:          {"the server reports an I/O error", share.ErrMedium},
	0xC0000101:          {"the folder is not empty", nil},
	0xC0000102:          {"the server finds the file corrupt", share.ErrMedium},
	0xC0000103:          {"it is not a folder", nil},
	0xC0000121:          {"the file is read-only", fs.ErrPermission},
	0xC0000128:          {"the server has closed the file", errSessionLost},
	0xC000015B:          {"the account may not log on over the network", nil},
	0xC0000185:          {"the server reports an I/O error", share.ErrMedium},
	0xC000018D:          {"the server's domain does not trust it", nil},
	0xC0000192:          {"the server's logon service has not started", errLater},
	0xC0000193:          {"the account has expired", nil},
	0xC0000203:          {"the session was ended", errSessionLost},
	0xC0000205:          {"the server lacks resources", errLater},
	0xC0000224:          {"the password must be changed", nil},
	0xC0000234:          {"the account is locked out", nil},
	0xC0000257:          {"it is a DFS link; name the server and the share to which it leads", nil},
	0xC000035C:          {"the session has expired", errSessionLost},
	0xC0000418:          {"the server blocks NTLM", nil},
	0xC0000466:          {"the server is unavailable", errLater},
	0xC0000467:          {"the file is unavailable", errLater},
	0xC0000470:          {"the server reports a checksum error", share.ErrMedium},
}

func (s Status) Error() string {
	if m, ok := meanings[s]; ok {
		return m.text
	}
	return fmt.Sprintf("the SMB server answers with status 0x%08X", uint32(s))
}

// Unwrap returns the error of io/fs or storage/share that means the same.
func (s Status) Unwrap() error { return meanings[s].is }

// Later reports whether the server may succeed with the same request after a pause.
func (s Status) Later() bool { return s.Unwrap() == errLater }

// refusals are the statuses about an account, its rights, or the name of a share.
var refusals = []Status{
	ErrAccessDenied, ErrLogonFailure, ErrBadNetworkName,
	0xC0000062, 0xC0000064, 0xC000006A, // an invalid or unknown user, or a wrong password
	0xC000006E, 0xC000006F, 0xC0000070, 0xC000015B, 0xC0000413, // a restriction of the account
	0xC0000071, 0xC0000072, 0xC0000193, 0xC0000224, 0xC0000234, // an expired, disabled or locked account or password
	0xC0000198, 0xC0000199, 0xC000019A, // a machine's account
	0xC00002FA, 0xC0000418, // a smart card or Kerberos is demanded
	0xC00000CA, 0xC00000CB, 0xC0000257, // the share is closed to the user, is no folder, or is a DFS link
}

// Refuses reports whether a logon, or the connection to a share, has failed for a reason that waiting does not remove.
func (s Status) Refuses() bool { return slices.Contains(refusals, s) }

// StatusOf returns the status in an error, or 0.
func StatusOf(err error) Status {
	s, _ := errors.AsType[Status](err)
	return s
}
