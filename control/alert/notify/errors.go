package notify

import "errors"

var (
	// ErrPartly says that a mail has reached some of its recipients, and that the server refuses the others for good.
	ErrPartly = errors.New("only some recipients got the mail")
	// ErrRefused means that the server rejected a message, perhaps because of its size or content.
	ErrRefused = errors.New("the server refuses the message")
	// ErrServer means that the server reported an error of its own. The cause may be an outage, or the message.
	ErrServer = errors.New("the server fails at the message")
)

// classified wraps an error so that it also matches ErrRefused or ErrServer, without changing its text.
type classified struct {
	error
	class error
}

func (c classified) Is(target error) bool { return target == c.class }
