package notify

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/control/outbound"
)

// Timeout bounds the delivery of one message.
const Timeout = 30 * time.Second

// Sender delivers messages. Any goroutine may use it.
type Sender struct {
	Node   string
	Dial   outbound.Dialer
	Secret func(name string) (string, error)
}

// Send delivers a message; a heartbeat takes none. The error has nothing of the secret or of a URL's path.
func (s Sender) Send(ctx context.Context, r bundle.Receiver, m v1.AlertMessage) (err error) {
	var secret string
	if r.Secret != "" {
		if secret, err = s.Secret(r.Secret); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	route := outbound.Config{Dial: s.Dial, CA: r.CA, Proxy: r.Proxy}
	if r.Mail != "" {
		err = s.mail(ctx, route, r, secret, m)
	} else {
		err = request(ctx, route, r, secret, m)
	}
	if err != nil && !errors.Is(err, ErrPartly) && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return fmt.Errorf("the server has not answered within %v", Timeout)
	}
	return err
}
