package notify

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/textproto"
	"slices"
	"strings"

	"github.com/wneessen/go-mail"
	"github.com/wneessen/go-mail/smtp"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/control/outbound"
	"ringo/internal/lazyregexp"
)

const (
	// maxDialogue bounds all that an SMTP server sends, with its certificates.
	maxDialogue = 256 << 10
	// maxReply is how much of a server's words an error has.
	maxReply = 300
)

// mail sends a message by SMTP.
func (s Sender) mail(ctx context.Context, route outbound.Config, r bundle.Receiver, password string, m v1.AlertMessage) error {
	msg, err := compose(r, m)
	if err != nil {
		return err
	}
	if r.TokenURL != "" {
		if password, err = accessToken(ctx, route, r, password); err != nil {
			return err
		}
	}
	raw, err := route.Connect(ctx, r.Mail)
	if err != nil {
		return err
	}
	defer raw.Close()
	defer context.AfterFunc(ctx, func() { raw.Close() })()
	host, _, _ := net.SplitHostPort(r.Mail)
	var conn net.Conn = &limitedConn{raw, maxDialogue}
	if r.TLS == bundle.MailImplicit {
		conn = tls.Client(conn, route.TLS(host))
	}
	c, err := smtp.NewClient(conn, host)
	if err == nil {
		err = c.Hello(greeting(s.Node, raw.LocalAddr()))
	}
	if err == nil && r.TLS == bundle.MailStartTLS {
		if ok, _ := c.Extension("STARTTLS"); !ok {
			return errors.New("the server does not offer STARTTLS; set tls to implicit or none")
		}
		err = c.StartTLS(route.TLS(host))
	}
	if err != nil {
		return errors.New(Line(err.Error(), maxReply))
	}
	if r.User != "" {
		if err := login(c, r, password, host); err != nil {
			return err
		}
	}
	return submit(c, r, msg, password != "")
}

var qualified = lazyregexp.New(`^(?i)([a-z0-9]([a-z0-9-]*[a-z0-9])?\.)+[a-z]([a-z0-9-]*[a-z0-9])$`)

// greeting returns the argument of EHLO: the node's name if it is fully qualified, or else an address literal (RFC
// 5321, section 4.1.4).
func greeting(node string, local net.Addr) string {
	if qualified.MatchString(node) {
		return node
	}
	own, err := netip.ParseAddrPort(fmt.Sprint(local))
	switch address := own.Addr().Unmap().WithZone(""); {
	case err != nil:
		return "[127.0.0.1]"
	case address.Is6():
		return "[IPv6:" + address.String() + "]"
	default:
		return "[" + address.String() + "]"
	}
}

func compose(r bundle.Receiver, m v1.AlertMessage) (*mail.Msg, error) {
	msg := mail.NewMsg(mail.WithNoDefaultUserAgent())
	if err := errors.Join(msg.From(r.From), msg.To(r.To...)); err != nil {
		return nil, err
	}
	// A mail program would decode what looks like an encoded word (RFC 2047).
	msg.Subject(strings.ReplaceAll(Line(m.Title, 2*maxTitle), "=?", "= ?"))
	text := body(m)
	// A repeated delivery has the same ID, so that mail programs show it once.
	sum := sha256.Sum256([]byte(r.Name + m.Events[0].ID + text))
	msg.SetMessageIDWithValue(fmt.Sprintf("%x%s", sum[:16], r.From[strings.LastIndexByte(r.From, '@'):]))
	msg.SetGenHeader("Auto-Submitted", "auto-generated") // RFC 3834
	msg.SetBodyString(mail.TypeTextPlain, text)
	return msg, nil
}

// login authenticates by a password or an access token. The connection has TLS: ringo.yaml allows no user without.
func login(c *smtp.Client, r bundle.Receiver, password, host string) error {
	_, list := c.Extension("AUTH")
	var auth smtp.Auth
	switch offered := strings.Fields(list); {
	case r.TokenURL != "" && slices.Contains(offered, "XOAUTH2"):
		auth = smtp.XOAuth2Auth(r.User, password)
	case r.TokenURL != "":
		return errors.New("the server offers no login by XOAUTH2")
	case slices.Contains(offered, "PLAIN"):
		auth = smtp.PlainAuth("", r.User, password, host, false)
	case slices.Contains(offered, "LOGIN"):
		auth = smtp.LoginAuth(r.User, password, host, false)
	default:
		return errors.New("the server offers no login by PLAIN or LOGIN")
	}
	if err := c.Auth(auth); err != nil {
		return refusal("the login", err, true)
	}
	return nil
}

// submit hands the mail over. A recipient that is refused for good does not keep it from the others.
func submit(c *smtp.Client, r bundle.Receiver, msg *mail.Msg, loggedIn bool) error {
	if err := c.Mail("<" + r.From + ">"); err != nil {
		return refusal("the sender "+r.From, err, loggedIn)
	}
	var refused []error
	for _, to := range r.To {
		if err := c.Rcpt("<" + to + ">"); err != nil {
			refused = append(refused, refusal("the recipient "+to, err, loggedIn))
			if e, ok := errors.AsType[*textproto.Error](err); !ok || e.Code/100 != 5 || len(refused) == len(r.To) {
				return refused[len(refused)-1]
			}
		}
	}
	w, err := c.Data()
	if err == nil {
		_, err = msg.WriteTo(w)
	}
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		class := ErrServer
		if e, ok := errors.AsType[*textproto.Error](err); ok && e.Code/100 == 5 {
			class = ErrRefused
		}
		return classified{refusal("the mail", err, loggedIn), class}
	}
	_ = c.Quit() // the server has the mail
	if len(refused) > 0 {
		return fmt.Errorf("%w: %w", ErrPartly, refused[0])
	}
	return nil
}

// refusal words an error. Of a server that has got the password, only the codes are repeated.
func refusal(what string, err error, hasPassword bool) error {
	e, ok := errors.AsType[*textproto.Error](err)
	switch {
	case !ok:
		return fmt.Errorf("the server gives no valid answer to %s", what)
	case !hasPassword:
		return fmt.Errorf("the server refuses %s: %d %s", what, e.Code, Line(e.Msg, maxReply))
	}
	var class, subject, detail uint8 // RFC 3463
	if n, _ := fmt.Sscanf(e.Msg, "%1d.%3d.%3d", &class, &subject, &detail); n == 3 {
		return fmt.Errorf("the server refuses %s: %d %d.%d.%d", what, e.Code, class, subject, detail)
	}
	return fmt.Errorf("the server refuses %s: %d", what, e.Code)
}

// limitedConn fails when so many bytes have been read.
type limitedConn struct {
	net.Conn
	left int
}

func (c *limitedConn) Read(p []byte) (int, error) {
	if c.left == 0 {
		return 0, fmt.Errorf("the server sends more than %d KiB", maxDialogue>>10)
	}
	n, err := c.Conn.Read(p[:min(len(p), c.left)])
	c.left -= n
	return n, err
}
