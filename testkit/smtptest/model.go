package smtptest

import (
	"crypto/tls"
	"encoding/base64"
	"net"
	"net/textproto"
	"slices"
	"strings"
	"sync"
)

// Model is an SMTP server that takes every login and every mail, unless Replies says otherwise.
type Model struct {
	StartTLS *tls.Config // nil: it is not offered
	Auth     string      // the mechanisms that it offers
	// Replies replace its own, for the commands that begin with a key. "." is the end of a mail.
	Replies map[string]string

	mu       sync.Mutex
	commands []string
	mails    []string
}

// Serve answers the connections of a listener until that is closed.
func (m *Model) Serve(l net.Listener) {
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		go m.session(c)
	}
}

// Commands returns the commands that the server has received. The credentials
// of AUTH are decoded.
func (m *Model) Commands() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.commands)
}

// Mails returns the mails that the server has received.
func (m *Model) Mails() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.mails)
}

func (m *Model) note(list *[]string, s string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	*list = append(*list, s)
}

func (m *Model) session(raw net.Conn) {
	defer raw.Close()
	c := textproto.NewConn(raw)
	for reply := "220 model"; c.PrintfLine("%s", reply) == nil; {
		line, err := c.ReadLine()
		if err != nil {
			return
		}
		reply = "250 ok"
		verb, rest, _ := strings.Cut(line, " ")
		switch verb {
		case "EHLO":
			reply = "250-model\r\n250 AUTH " + m.Auth
			if m.StartTLS != nil {
				reply = "250-model\r\n250-STARTTLS\r\n250 AUTH " + m.Auth
			}
		case "STARTTLS":
			m.note(&m.commands, line)
			_ = c.PrintfLine("220 go on") // the next read fails too
			c = textproto.NewConn(tls.Server(raw, m.StartTLS))
			line, _ = c.ReadLine()
			reply = "250-model\r\n250 AUTH " + m.Auth
		case "AUTH":
			line, reply = "AUTH "+credentials(c, rest), "235 ok"
		case "DATA":
			_ = c.PrintfLine("354 go on")
			text, err := c.ReadDotBytes()
			if err != nil {
				return
			}
			m.note(&m.mails, string(text))
			line = "."
		case "QUIT":
			reply = "221 bye"
		}
		m.note(&m.commands, line)
		for prefix, other := range m.Replies {
			if strings.HasPrefix(line, prefix) {
				reply = other
			}
		}
	}
}

// credentials returns the mechanism of an AUTH command, and what the client sends for it.
func credentials(c *textproto.Conn, arguments string) string {
	parts := strings.Fields(arguments)
	if arguments == "LOGIN" {
		for _, prompt := range []string{"Username:", "Password:"} {
			_ = c.PrintfLine("334 %s", base64.StdEncoding.EncodeToString([]byte(prompt)))
			answer, _ := c.ReadLine()
			parts = append(parts, answer)
		}
	}
	for i := 1; i < len(parts); i++ {
		plain, _ := base64.StdEncoding.DecodeString(parts[i])
		parts[i] = string(plain)
	}
	return strings.Join(parts, " ")
}
