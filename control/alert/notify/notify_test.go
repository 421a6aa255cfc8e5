package notify

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"maps"
	"mime"
	"mime/quotedprintable"
	"net"
	"net/http"
	"net/mail"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/testkit/memnet"
	"ringo/testkit/smtptest"
)

const (
	secret = "hunter2"
	// hostile is a name that would add a header, end a mail, leave a JSON string, and fetch the secret.
	hostile = "x\r\nBcc: eve@example.org\r\n\r\n.\r\n\"}, \\ =?utf-8?q?evil?= {{secret}} ü\x1b[2J"
)

// bed is a network in memory with a sender.
type bed struct {
	*testing.T
	net    *memnet.Network
	tls    *tls.Config
	ca     string
	secret string
	ports  int
}

func inBed(t *testing.T, test func(*bed)) {
	synctest.Test(t, func(t *testing.T) {
		b := &bed{T: t, net: &memnet.Network{Window: 64 << 10}, secret: secret}
		b.tls, b.ca = smtptest.Certificate(t)
		defer time.Sleep(time.Hour) // for the servers to notice
		test(b)
	})
}

// serve returns the address of a server.
func (b *bed) serve(withTLS bool, serve func(net.Listener)) string {
	b.ports++
	address := fmt.Sprint("127.0.0.1:", 1000+b.ports)
	l := b.net.Listen(address)
	b.Cleanup(func() { _ = l.Close() })
	if withTLS {
		go serve(tls.NewListener(l, b.tls))
	} else {
		go serve(l)
	}
	return address
}

func (b *bed) https(h http.HandlerFunc) string {
	return "https://" + b.serve(true, func(l net.Listener) { _ = (&http.Server{Handler: h, ErrorLog: log.New(io.Discard, "", 0)}).Serve(l) })
}

func (b *bed) mailBy(m *smtptest.Model, how bundle.MailTLS) bundle.Receiver {
	return bundle.Receiver{
		Name: "ops", Mail: b.serve(how == bundle.MailImplicit, m.Serve), TLS: how, CA: b.ca, User: "ringo", Secret: "s",
		From: "ringo@example.org", To: []string{"ann@example.org", "bob@example.org"},
	}
}

func message() v1.AlertMessage {
	a := v1.Alert{ID: "1", Kind: "vm-crashed", Object: "vm " + hostile, Node: "a", Severity: "critical", Text: "it says " + hostile, Since: time.Now()}
	return NewMessage("office", []v1.AlertEvent{{Alert: a, Event: v1.AlertRaised, Time: time.Now()}}, false)
}

// send also checks that the error keeps the secret.
func (b *bed) send(r bundle.Receiver) error {
	s := Sender{Node: "a", Dial: b.net.Dial, Secret: func(string) (string, error) { return b.secret, nil }}
	err := s.Send(context.Background(), r, message())
	require.NotContains(b, fmt.Sprint(err), secret)
	return err
}

func TestMailKeepsNamesAsText(t *testing.T) {
	inBed(t, func(b *bed) {
		m := &smtptest.Model{StartTLS: b.tls, Auth: "LOGIN PLAIN"}
		require.NoError(b, b.send(b.mailBy(m, bundle.MailStartTLS)))
		require.Equal(b, []string{
			"EHLO [127.0.0.1]", "STARTTLS", "EHLO [127.0.0.1]", "AUTH PLAIN \x00ringo\x00hunter2", "MAIL FROM:<ringo@example.org>",
			"RCPT TO:<ann@example.org>", "RCPT TO:<bob@example.org>", ".", "QUIT",
		}, m.Commands())
		got, err := mail.ReadMessage(strings.NewReader(m.Mails()[0]))
		require.NoError(b, err)
		require.Equal(b, []string{"Auto-Submitted", "Content-Transfer-Encoding", "Content-Type", "Date", "From", "Message-Id", "Mime-Version", "Subject", "To"},
			slices.Sorted(maps.Keys(got.Header)))
		subject, err := new(mime.WordDecoder).DecodeHeader(got.Header.Get("Subject"))
		require.NoError(b, err)
		require.Regexp(b, `^\[office\] CRITICAL vm-crashed, vm x.*Bcc: eve.*= \?utf-8\?q\?evil.* ü`, subject)
		text, err := io.ReadAll(quotedprintable.NewReader(got.Body))
		require.NoError(b, err)
		require.Contains(b, string(text), "it says x")
		require.NotContains(b, subject+string(text), "\x1b")
	})
}

func TestMailLogins(t *testing.T) {
	inBed(t, func(b *bed) {
		m := &smtptest.Model{Auth: "LOGIN XOAUTH2"}
		r := b.mailBy(m, bundle.MailImplicit)
		require.NoError(b, b.send(r))
		require.Contains(b, m.Commands(), "AUTH LOGIN ringo hunter2")

		r.Client, r.Scope = "app", "mail"
		r.TokenURL = b.https(func(w http.ResponseWriter, q *http.Request) {
			if form, _ := io.ReadAll(q.Body); string(form) != "client_id=app&client_secret=hunter2&grant_type=client_credentials&scope=mail" {
				w.WriteHeader(http.StatusUnauthorized)
				fmt.Fprintf(w, `{"error": "invalid_client", "error_description": %q}`, form)
				return
			}
			fmt.Fprint(w, `{"access_token": "token", "token_type": "Bearer"}`)
		})
		require.NoError(b, b.send(r))
		require.Contains(b, m.Commands(), "AUTH XOAUTH2 user=ringo\x01auth=Bearer token\x01\x01")
		r.Client = "other"
		require.EqualError(b, b.send(r), "token-url: the server answers 401 Unauthorized: invalid_client")
	})
}

func TestPasswordNeedsVerifiedTLS(t *testing.T) {
	inBed(t, func(b *bed) {
		plain := &smtptest.Model{Auth: "PLAIN"}
		require.ErrorContains(b, b.send(b.mailBy(plain, bundle.MailStartTLS)), "does not offer STARTTLS")
		other, _ := smtptest.Certificate(b)
		forged := &smtptest.Model{StartTLS: other, Auth: "PLAIN"}
		require.ErrorContains(b, b.send(b.mailBy(forged, bundle.MailStartTLS)), "certificate")
		require.NotContains(b, fmt.Sprint(plain.Commands(), forged.Commands()), "AUTH")
	})
}

func TestMailRefusals(t *testing.T) {
	for _, c := range []struct {
		command, reply, want string
		mails                int
	}{
		{"AUTH", "535 5.7.8 hunter2 is wrong", "the server refuses the login: 535 5.7.8", 0},
		{"MAIL", "hunter2", "the server gives no valid answer to the sender ringo@example.org", 0},
		{"RCPT TO:<ann", "450 later", "the server refuses the recipient ann@example.org: 450", 0},
		{"RCPT TO:<ann", "550 who?", "only some recipients got the mail: the server refuses the recipient ann@example.org: 550", 1},
		{"RCPT", "550 who?", "the server refuses the recipient bob@example.org: 550", 0},
		{".", "554 spam", "the server refuses the mail: 554", 1},
	} {
		inBed(t, func(b *bed) {
			m := &smtptest.Model{Auth: "PLAIN", Replies: map[string]string{c.command: c.reply}}
			require.EqualError(b, b.send(b.mailBy(m, bundle.MailImplicit)), c.want)
			require.Len(b, m.Mails(), c.mails, c.want)
		})
	}
}

func TestWebhooks(t *testing.T) {
	inBed(t, func(b *bed) {
		var head string
		var content []byte
		origin := b.https(func(_ http.ResponseWriter, q *http.Request) {
			head = q.Method + " " + q.URL.Path + " " + q.Header.Get("Authorization")
			content, _ = io.ReadAll(q.Body)
		})
		require.NoError(b, b.send(bundle.Receiver{Webhook: origin + "/hook", Secret: "s", CA: b.ca}))
		require.Equal(b, "POST /hook Bearer hunter2", head)
		var whole v1.AlertMessage
		require.NoError(b, json.Unmarshal(content, &whole))
		require.Equal(b, "vm "+hostile, whole.Events[0].Object)

		require.NoError(b, b.send(bundle.Receiver{Webhook: origin + "/hook", Template: `{"text": "{{severity}}: {{text}}", "key": "{{secret}}"}`, Secret: "s", CA: b.ca}))
		require.Equal(b, "POST /hook ", head)
		var fields map[string]string
		require.NoError(b, json.Unmarshal(content, &fields))
		require.Equal(b, map[string]string{"text": "critical: " + message().Text, "key": secret}, fields)
		require.NotContains(b, fields["text"], secret)

		b.secret = origin + "/ping/hunter2\n"
		require.NoError(b, b.send(bundle.Receiver{Heartbeat: "{{secret}}", Secret: "s", CA: b.ca}))
		require.Equal(b, "GET /ping/hunter2 ", head)
		require.ErrorContains(b, b.send(bundle.Receiver{Heartbeat: "{{secret}}", Secret: "s"}), "certificate")
		for _, b.secret = range []string{"hunter2", "https://%hunter2", "https://127.0.0.1:9/hunter2"} {
			require.Error(b, b.send(bundle.Receiver{Webhook: "{{secret}}", Secret: "s"}))
		}
	})
}

func TestRedirectIsNotFollowed(t *testing.T) {
	inBed(t, func(b *bed) {
		var requests atomic.Int32
		origin := b.https(func(w http.ResponseWriter, q *http.Request) {
			requests.Add(1)
			http.Redirect(w, q, "/elsewhere/hunter2", http.StatusTemporaryRedirect)
		})
		require.ErrorContains(b, b.send(bundle.Receiver{Webhook: origin + "/{{secret}}", Secret: "s", CA: b.ca}), "redirect (307)")
		require.ErrorContains(b, b.send(bundle.Receiver{Mail: "127.0.0.1:9", From: "a@b", To: []string{"a@b"}, TokenURL: origin, Secret: "s", CA: b.ca}), "redirect (307)")
		require.EqualValues(b, 2, requests.Load())
	})
}

type countedConn struct {
	net.Conn
	read *atomic.Int64
}

func (c countedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.read.Add(int64(n))
	return n, err
}

func TestEndlessServersCostLittle(t *testing.T) {
	const status = "HTTP/1.1 500 hunter2\r\n"
	for _, c := range []struct {
		name, first, again string
		pause              time.Duration
	}{
		{"silent", "", "", time.Hour / 2},
		{"slow", "", "2", time.Second},
		{"one line", "220", strings.Repeat("-hunter2", 10), 0},
		{"many lines", "", "220-" + strings.Repeat("hello", 10) + "\r\n", 0},
		{"header", status, "X: hunter2\r\n", 0},
		{"body", status + "\r\n", strings.Repeat(" ", 80), 0},
	} {
		inBed(t, func(b *bed) {
			var read atomic.Int64
			address := b.serve(false, func(l net.Listener) {
				for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
					go func() {
						defer conn.Close()
						time.Sleep(time.Millisecond)
						for text, end := c.first, time.Now().Add(time.Minute); time.Now().Before(end); text = strings.Repeat(c.again, 100) {
							if _, err := io.WriteString(conn, text); err != nil {
								return
							}
							select {
							case <-conn.(*memnet.Conn).PeerClosed():
								return
							case <-time.After(max(c.pause, time.Millisecond)):
							}
						}
					}()
				}
			})
			dial := func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := b.net.Dial(ctx, network, address)
				return countedConn{conn, &read}, err
			}
			byMail := bundle.Receiver{Mail: address, TLS: bundle.MailPlain, From: "a@b", To: []string{"a@b"}}
			byToken := byMail
			byToken.TokenURL = "http://" + address
			for _, r := range []bundle.Receiver{byMail, byToken, {Webhook: "http://" + address}} {
				began := time.Now()
				err := Sender{Node: "a", Dial: dial}.Send(context.Background(), r, message())
				require.Error(b, err, c.name)
				require.Less(b, len(err.Error()), 2*maxReply, c.name)
				require.LessOrEqual(b, time.Since(began), Timeout, c.name)
			}
			require.Less(b, read.Load(), int64(2*maxDialogue), c.name)
		})
	}
}

func TestLongMessageIsCut(t *testing.T) {
	events := slices.Repeat(message().Events, 200)
	m := NewMessage("office", events, true)
	require.LessOrEqual(t, len(m.Text), maxText)
	require.Regexp(t, `(?s)^Earlier events were dropped.*and 1\d\d more`, m.Text)
	require.Len(t, m.Events, 200)
}

// RFC 5321, sections 4.1.3 and 4.1.4.
func TestGreetingIsANameInFullOrAnAddressLiteral(t *testing.T) {
	for _, c := range [][3]string{
		{"a", "192.0.2.7", "[192.0.2.7]"}, {"a", "2001:db8::7", "[IPv6:2001:db8::7]"}, {"a.example.org", "192.0.2.7", "a.example.org"},
		{"rack.1", "192.0.2.7", "[192.0.2.7]"}, {"a_1.example.org", "192.0.2.7", "[192.0.2.7]"},
	} {
		require.Equal(t, c[2], greeting(c[0], &net.TCPAddr{IP: net.ParseIP(c[1]), Port: 40000}))
	}
}
