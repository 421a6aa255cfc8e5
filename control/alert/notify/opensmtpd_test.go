package notify

import (
	"net/mail"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/testkit/smtptest"
	"ringo/testkit/tier"
)

func TestOpenSMTPD(t *testing.T) {
	tier.Long(t)
	s, password := smtptest.StartOpenSMTPD(t, "../../../build"), smtptest.Password
	send := func(r bundle.Receiver) error {
		return Sender{Node: "node1", Secret: func(string) (string, error) { return password, nil }}.Send(t.Context(), r, message())
	}
	r := bundle.Receiver{
		Mail: "127.0.0.1:" + s.StartTLSPort, TLS: bundle.MailStartTLS, CA: s.CA, User: smtptest.User, Secret: "smtp",
		From: "ringo@example.org", To: []string{"ops@" + smtptest.Domain},
	}
	require.NoError(t, send(r))
	r.Mail, r.TLS = "127.0.0.1:"+s.ImplicitPort, bundle.MailImplicit
	require.NoError(t, send(r))
	r.To = append(r.To, "nobody@other.example")
	require.ErrorIs(t, send(r), ErrPartly)
	password = "wrong"
	require.EqualError(t, send(r), "the server refuses the login: 535")
	r.CA = ""
	require.ErrorContains(t, send(r), "certificate")

	require.Eventually(t, func() bool { return len(s.Next.Mails()) == 3 }, time.Minute, 20*time.Millisecond)
	for _, text := range s.Next.Mails() {
		m, err := mail.ReadMessage(strings.NewReader(text))
		require.NoError(t, err)
		require.Contains(t, m.Header.Get("Received"), "ESMTPSA") // with TLS and a login
		require.Contains(t, m.Header.Get("Subject"), "vm-crashed")
		require.Empty(t, m.Header.Get("Bcc"))
	}
}
