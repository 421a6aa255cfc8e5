package filetree

import (
	"errors"
	"syscall"

	"ringo/internal/fileproto"
)

// reason words an error without the helper's own path.
func reason(err error) fileproto.Failure {
	if refused, ok := errors.AsType[*fileproto.Error](err); ok {
		return refused.Failure
	}
	errno, ok := errors.AsType[syscall.Errno](err)
	switch {
	case !ok:
		return because(err.Error())
	case errno == syscall.ENOKEY:
		return because("the guest has encrypted it")
	case errno == syscall.EOPNOTSUPP:
		return because("it is stored in a form that Linux cannot read")
	case errno == syscall.EUCLEAN, errno == syscall.EBADMSG:
		return because("its file system is damaged")
	}
	return fileproto.Failure{Text: errno.Error(), IOError: errno == syscall.EIO}
}

// because returns a failure for which no disk is to blame.
func because(text string) fileproto.Failure { return fileproto.Failure{Text: text} }

func prefixed(prefix string, why fileproto.Failure) fileproto.Failure {
	why.Text = prefix + why.Text
	return why
}

func refusal(prefix string, why fileproto.Failure) error {
	return &fileproto.Error{Failure: prefixed(prefix, why)}
}
