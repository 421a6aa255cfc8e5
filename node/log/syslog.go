package log

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"ringo/api/bundle"
	"ringo/internal/wait"
)

const (
	// syslogTimeout is the timeout of a connect or a write, and syslogPause the longest time
	// between two attempts.
	syslogTimeout = 10 * time.Second
	syslogPause   = time.Minute
	// syslogEcho is how long a refusal of a message may take to come back.
	syslogEcho = time.Second
	// syslogSilence is how many attempts fail before the node's log tells of it: at the
	// start, the network takes a while.
	syslogSilence = 4
	// syslogText is the longest text of one message: with its header it fits into any packet.
	syslogText = 1024
)

// Syslog sends the log to a server. The log never waits for it: entries that are dropped before
// they were sent are counted.
type Syslog struct {
	Log    *Log
	Name   string               // the node's
	Server func() bundle.Syslog // it may change
	Dial   func(ctx context.Context, network, address string) (net.Conn, error)

	current  bundle.Syslog
	conn     net.Conn // nil: none
	sure     uint64   // number of the first entry that may not have arrived
	next     uint64   // number of the entry to send next
	sent     uint64   // how many have been sent since sure
	failures int      // since something has arrived

	outage atomic.Pointer[syslogOutage] // nil while the log arrives
}

type syslogOutage struct {
	server bundle.Syslog
	err    error
}

// Problem says that the log does not reach the server. Any goroutine may call it.
func (s *Syslog) Problem() error {
	if o := s.outage.Load(); o != nil && o.server == s.Server() {
		return fmt.Errorf("the log does not reach the syslog server %s: %w", o.server.Address, o.err)
	}
	return nil
}

// Run sends until ctx ends.
func (s *Syslog) Run(ctx context.Context) {
	defer s.Log.Recover("the log's way to a syslog server")
	defer s.disconnect()
	news := s.Log.Watch()
	defer news.Close()
	for pause := time.Second; ctx.Err() == nil; {
		err := s.catchUp(ctx)
		if err == nil {
			err = s.confirm()
		}
		switch {
		case err != nil:
			s.fail(err)
			wait.Sleep(ctx, pause)
			pause = min(2*pause, syslogPause)
		case s.next == s.Log.end():
			pause = time.Second
			select {
			case <-ctx.Done():
			case <-news.C:
			}
		}
	}
}

// catchUp sends the entries that the server does not have yet. After a failure it sends one, as a
// probe.
func (s *Syslog) catchUp(ctx context.Context) error {
	if to := s.Server(); to != s.current {
		s.disconnect()
		s.current, s.failures = to, 0
		s.outage.Store(nil)
	}
	if s.current == (bundle.Syslog{}) {
		s.next = s.Log.end()
		s.sure, s.sent = s.next, 0
		return nil
	}
	end := s.Log.end()
	for _, e := range s.Log.Since(s.next) {
		if err := s.send(ctx, &e); err != nil {
			return err
		}
		s.sent++
		s.next = e.Seq + 1
		if s.failures > 0 {
			return nil
		}
	}
	s.next = max(s.next, end) // the newest may be dropped already
	return nil
}

// send sends an entry, each of its lines as a message.
func (s *Syslog) send(ctx context.Context, e *Entry) error {
	if s.conn == nil {
		ctx, cancel := context.WithTimeout(ctx, syslogTimeout)
		defer cancel()
		c, err := s.Dial(ctx, s.current.Network, s.current.Address)
		if err != nil {
			return err
		}
		s.conn = c
	}
	for line := range strings.SplitSeq(e.Text, "\n") {
		for _, part := range split(line, syslogText) {
			if err := s.write(s.message(e, part)); err != nil {
				return err
			}
		}
	}
	return nil
}

// confirm waits for a refusal of what was sent. Syslog has no acknowledgements, so silence is
// success.
func (s *Syslog) confirm() error {
	if s.sent == 0 {
		return nil
	}
	if err := s.conn.SetReadDeadline(time.Now().Add(syslogEcho)); err != nil {
		return err
	}
	var silence net.Error
	if _, err := s.conn.Read(make([]byte, 1)); err != nil && !(errors.As(err, &silence) && silence.Timeout()) {
		return err
	}
	if lost := s.next - s.sure - s.sent; lost > 0 {
		s.Log.Warnf("%d entries of the log were dropped before the syslog server %s had them", lost, s.current.Address)
	} else if s.failures >= syslogSilence {
		s.Log.Infof("the log reaches the syslog server %s again", s.current.Address)
	}
	s.sure, s.sent, s.failures = s.next, 0, 0
	s.outage.Store(nil)
	return nil
}

// fail closes the connection. Unconfirmed entries are sent again.
func (s *Syslog) fail(err error) {
	s.disconnect()
	s.next, s.sent = s.sure, 0
	s.failures++
	if s.failures == syslogSilence {
		s.outage.Store(&syslogOutage{s.current, err})
		s.Log.Warnf("the log does not reach the syslog server %s, and is kept for it as long as there is room: %v", s.current.Address, err)
	}
}

func (s *Syslog) disconnect() {
	if s.conn != nil {
		_ = s.conn.Close() // whatever it says, it is given up
		s.conn = nil
	}
}

// write sends a message; by TCP its length goes before it.
func (s *Syslog) write(m []byte) error {
	if s.current.Network == "tcp" {
		m = append(fmt.Appendf(nil, "%d ", len(m)), m...)
	}
	if err := s.conn.SetWriteDeadline(time.Now().Add(syslogTimeout)); err != nil {
		return err
	}
	_, err := s.conn.Write(m)
	return err
}

// message writes a line as RFC 5424 has it.
func (s *Syslog) message(e *Entry, line string) []byte {
	const daemon = 3
	severity := [...]int{LevelDebug: 7, LevelInfo: 6, LevelWarn: 4, LevelError: 3}[e.Level]
	mark := ""
	if strings.ContainsFunc(line, func(r rune) bool { return r >= utf8.RuneSelf }) {
		mark = "\ufeff" // by which the server knows UTF-8
	}
	return fmt.Appendf(nil, "<%d>1 %s %s ringo - - - %s%s", daemon*8+severity,
		e.Time.UTC().Format("2006-01-02T15:04:05.000000Z"), s.Name, mark, line)
}

// split cuts a text between characters into parts of at most so many bytes.
func split(text string, most int) (all []string) {
	for len(text) > most {
		at := most
		for !utf8.RuneStart(text[at]) {
			at--
		}
		all, text = append(all, text[:at]), text[at:]
	}
	return append(all, text)
}
