package main

import (
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// linkPieceSize is the most that a connection sends before another has its turn.
	linkPieceSize = 64 << 10
	// In real time, a server has answerWait for the first byte of an answer, and answerGap for each further piece.
	// Some messages get no answer. What comes later counts as an answer of its own.
	answerWait = 300 * time.Millisecond
	answerGap  = 5 * time.Millisecond
)

// linkClock is the time of a machine. It is never faster than real time.
type linkClock interface {
	now() (time.Duration, error)
	whileStopped(f func() error) error
}

// slowLink relays TCP connections to a server. It delays the server's answers by a round trip, and limits the rate of all
// connections together. Both go by the clock of an emulated machine, to which a link in real time would seem many times faster.
// That clock stands while the server works, which may take long on a busy PC.
type slowLink struct {
	server    string
	roundTrip time.Duration
	rate      float64 // bytes a second
	clock     linkClock

	// delivered counts the bytes from the server.
	delivered atomic.Int64
	// latest is the last reading of the clock.
	latest atomic.Int64

	mu   sync.Mutex
	idle time.Duration // when all that is on the link has arrived
}

// serve relays connections until the listener is closed.
func (l *slowLink) serve(listener net.Listener) {
	for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
		if server, err := net.Dial("tcp4", l.server); err == nil {
			go l.relay(client, server)
		} else {
			client.Close()
		}
	}
}

// relay is for a client that waits for each answer before its next request. It ends the connections at any failure, which
// the client then reports.
func (l *slowLink) relay(client, server net.Conn) {
	ended := make(chan struct{})
	defer close(ended)
	defer client.Close()
	defer server.Close()
	requests, answers := readPieces(client, ended), readPieces(server, ended)
	for {
		var request, answer []byte
		select {
		case request = <-requests:
		case answer = <-answers:
		}
		if request == nil && answer == nil {
			return
		}
		var asked time.Duration
		err := l.clock.whileStopped(func() (err error) {
			if request != nil {
				if _, err := server.Write(request); err != nil {
					return err
				}
			}
			answer = completeAnswer(answer, answers)
			asked, err = l.readClock()
			return err
		})
		if err != nil || l.deliver(client, answer, asked+l.roundTrip) != nil {
			return
		}
	}
}

// readPieces closes its channel when the reader fails.
func readPieces(r io.Reader, ended <-chan struct{}) <-chan []byte {
	pieces := make(chan []byte)
	go func() {
		defer close(pieces)
		buffer := make([]byte, linkPieceSize)
		for n, err := r.Read(buffer); err == nil; n, err = r.Read(buffer) {
			select {
			case pieces <- slices.Clone(buffer[:n]):
			case <-ended:
				return
			}
		}
	}()
	return pieces
}

// completeAnswer appends pieces until the server is silent.
func completeAnswer(answer []byte, pieces <-chan []byte) []byte {
	for {
		patience := answerGap
		if len(answer) == 0 {
			patience = answerWait
		}
		select {
		case piece, ok := <-pieces:
			if !ok {
				return answer
			}
			answer = append(answer, piece...)
		case <-time.After(patience):
			return answer
		}
	}
}

// deliver sends an answer whose first byte is due at some time.
func (l *slowLink) deliver(client io.Writer, answer []byte, due time.Duration) error {
	for piece := range slices.Chunk(answer, linkPieceSize) {
		if err := l.sleepUntil(due); err != nil {
			return err
		}
		if err := l.sleepUntil(l.reserve(len(piece), due)); err != nil {
			return err
		}
		l.delivered.Add(int64(len(piece)))
		if _, err := client.Write(piece); err != nil {
			return err
		}
	}
	return nil
}

// reserve gives some bytes their place on the link, and returns when they arrive.
func (l *slowLink) reserve(bytes int, due time.Duration) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.idle = max(l.idle, due) + time.Duration(float64(bytes)/l.rate*float64(time.Second))
	return l.idle
}

func (l *slowLink) readClock() (time.Duration, error) {
	now, err := l.clock.now()
	l.latest.Store(int64(now))
	return now, err
}

func (l *slowLink) sleepUntil(t time.Duration) error {
	for time.Duration(l.latest.Load()) < t {
		now, err := l.readClock()
		if err != nil {
			return err
		}
		time.Sleep(t - now)
	}
	return nil
}
