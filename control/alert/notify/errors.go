package notify

import "errors"

var (
	// ErrPartly says that a mail has reached some of its recipients, and that the server refuses the others for good.
	ErrPartly = errors.New("only some recipients got the mail")
	// ErrRefused says that the server has refused a message, perhaps for its size or content.
	ErrRefused = errors.New("the server refuses the message")
	// ErrServer says that the server has failed when it got a message. That is an outage, or caused by the message.
	ErrServer = errors.New("the server fails at the message")
)

// classified is an error that also is ErrRefused or ErrServer, without their texts.
type classified struct {
	error
	class error
}

func (c classified) Is(target error) bool { return target == c.class }
