package ups

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringo/api/bundle"
	"ringo/internal/limits"
)

const (
	// readTimeout bounds one reading, from the dial to the last answer.
	readTimeout = 4 * time.Second
	maxLine     = 1024
)

// Dialer opens a TCP connection.
type Dialer func(ctx context.Context, network, address string) (net.Conn, error)

// Reading is the state of a UPS.
type Reading struct {
	Flags   []string      // of ups.status, such as OB and LB
	Runtime time.Duration // of the battery; negative if the UPS does not tell
	Charge  int           // in percent; negative likewise
	// Estimated says that Runtime is counted down from an earlier reading.
	Estimated bool
}

func (r Reading) hasAny(flags ...string) bool { return slices.ContainsFunc(flags, r.has) }

func (r Reading) has(flag string) bool { return slices.Contains(r.Flags, flag) }

func (r Reading) namesPowerSource() bool { return r.hasAny("OL", "OB", "CAL", "FSD", "BYPASS") }

// OnBattery is false during a calibration, in which the mains are there.
func (r Reading) OnBattery() bool { return r.has("OB") && !r.has("CAL") }

// OnMains reports whether the power is there, and will not be cut by a forced shutdown.
func (r Reading) OnMains() bool { return r.has("OL") && !r.has("OB") && !r.has("FSD") }

func (r Reading) String() string {
	text := "on mains"
	switch {
	case r.has("FSD"):
		text = "in a forced shutdown"
	case r.OnBattery():
		text = "on battery"
	case !r.hasAny("OL", "CAL"):
		text = "not on mains"
	}
	switch {
	case r.Estimated:
		text += fmt.Sprintf(", estimated runtime %v", r.Runtime)
	case r.Runtime >= 0:
		text += fmt.Sprintf(", runtime %v", r.Runtime)
	case r.Charge >= 0:
		text += fmt.Sprintf(", charge %d %%", r.Charge)
	}
	return text
}

// Read asks the server once.
func Read(ctx context.Context, dial Dialer, u bundle.UPS) (Reading, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	conn, err := dial(ctx, "tcp", u.Server)
	if err != nil {
		return Reading{}, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	r, err := read(newSession(conn), u)
	if err != nil && ctx.Err() != nil {
		err = fmt.Errorf("no answer within %v", readTimeout)
	}
	return r, err
}

func read(s session, u bundle.UPS) (r Reading, err error) {
	if u.CA != "" {
		if s, err = s.startTLS(u.Server, u.CA); err != nil {
			return r, err
		}
	}
	status, err := s.variable(u.Name, "ups.status")
	if err != nil {
		return r, err
	}
	// The status is used even if reading the other variables fails: it may be the server's last answer.
	r = Reading{Flags: strings.Fields(status), Runtime: -1, Charge: -1}
	if seconds, ok := s.number(u.Name, "battery.runtime", 1e7); ok {
		r.Runtime = time.Duration(seconds) * time.Second
	}
	if r.Runtime < 0 || u.BelowCharge > 0 {
		if percent, ok := s.number(u.Name, "battery.charge", 1000); ok {
			r.Charge = percent
		}
	}
	_, _ = s.ask("LOGOUT")
	return r, nil
}

// number reads a variable that the UPS may lack.
func (s session) number(ups, name string, limit float64) (int, bool) {
	text, _ := s.variable(ups, name)
	n, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
	return int(n), err == nil && n >= 0 && n < limit
}

// refusal is the code of an answer ERR.
type refusal string

func (r refusal) Error() string {
	switch r {
	case "UNKNOWN-UPS":
		return "the server has no UPS of that name"
	case "DATA-STALE", "DRIVER-NOT-CONNECTED":
		return "the server has lost contact with the UPS"
	case "FEATURE-NOT-CONFIGURED", "FEATURE-NOT-SUPPORTED":
		return "the server has no TLS"
	}
	return "the server refuses: " + limits.Quote(string(r))
}

type session struct {
	conn  net.Conn
	lines *bufio.Reader
}

func newSession(conn net.Conn) session { return session{conn, bufio.NewReaderSize(conn, maxLine)} }

func (s session) ask(command string) (string, error) {
	if _, err := s.conn.Write([]byte(command + "\n")); err != nil {
		return "", err
	}
	line, err := s.lines.ReadSlice('\n')
	if err != nil {
		return "", fmt.Errorf("no line of NUT's protocol: %w", err)
	}
	answer := strings.TrimSpace(string(line))
	if rest, refused := strings.CutPrefix(answer, "ERR "); refused {
		code, _, _ := strings.Cut(rest, " ")
		return "", refusal(code)
	}
	return answer, nil
}

func (s session) variable(ups, name string) (string, error) {
	answer, err := s.ask("GET VAR " + ups + " " + name)
	if err != nil {
		return "", err
	}
	head, value, _ := strings.Cut(answer, ` "`)
	value, closed := strings.CutSuffix(value, `"`)
	if !closed || !strings.EqualFold(head, "VAR "+ups+" "+name) {
		return "", fmt.Errorf("the server answers %s to the question for %s", limits.Quote(answer), name)
	}
	return value, nil
}

// startTLS drops what the server has sent beyond its answer, since that is not authenticated.
func (s session) startTLS(server, ca string) (session, error) {
	if _, err := s.ask("STARTTLS"); err != nil {
		return s, err
	}
	host, _, _ := net.SplitHostPort(server)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(ca))
	conn := tls.Client(s.conn, &tls.Config{RootCAs: roots, ServerName: host})
	return newSession(conn), conn.Handshake()
}
