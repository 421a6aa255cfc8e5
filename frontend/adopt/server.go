package adopt

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"sync"
	"time"

	"ringo/api/advice"
	"ringo/api/errcode"
	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/internal/jsonscan"
	"ringo/internal/limits"
	"ringo/internal/panics"
)

const (
	timeout  = 20 * time.Second // for a whole request, with its handshake
	sealTime = 2 * time.Minute  // for a slow TPM, on top of that
	maxConns = 64
)

// Server waits for an adoption.
type Server struct {
	Code Code
	pair *keys.Pair
	// accept is called with the keys, until it has no error. It is nil for a locked node.
	accept func(k *keys.Node, from string) error
	// locked and unlock are nil for a machine without a bundle.
	locked *Locked
	unlock func(u Unlock, from string) error

	reading sync.Mutex // one body is in memory at a time

	mu      sync.Mutex
	conns   []net.Conn // the oldest first
	adopted *keys.Node
	done    chan struct{} // closed when the machine is adopted or unlocked
}

// NewServer makes a code and a certificate.
func NewServer(accept func(k *keys.Node, from string) error) (*Server, error) {
	pair, err := keys.Sign(nil, &x509.Certificate{Subject: pkix.Name{Organization: []string{"Ringo"}, CommonName: "not adopted yet"}})
	return &Server{Code: newCode(), pair: pair, accept: accept, done: make(chan struct{})}, err
}

// Serve answers until the machine is adopted or unlocked, and closes the listener. A locked node gets no keys.
func (s *Server) Serve(l net.Listener) (*keys.Node, error) {
	h := &http.Server{
		Handler: http.HandlerFunc(s.answer), ConnState: s.track, ErrorLog: log.New(io.Discard, "", 0),
		ReadTimeout: timeout, WriteTimeout: timeout, MaxHeaderBytes: 8 << 10,
	}
	h.SetKeepAlivesEnabled(false)
	failed := make(chan error, 1)
	panics.Go(func() {
		secured := tls.NewListener(l, &tls.Config{
			MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true,
			Certificates: []tls.Certificate{{Certificate: [][]byte{s.pair.Certificate.Raw}, PrivateKey: s.pair.Key}},
		})
		failed <- panics.Catch(func() error { return h.Serve(secured) })
	})
	defer h.Close()
	select {
	case err := <-failed:
		return nil, err
	case <-s.done:
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = h.Shutdown(ctx) // lets the answer go out
	return s.adopted, nil
}

// track closes the oldest connection when there are too many.
func (s *Server) track(c net.Conn, state http.ConnState) {
	if state != http.StateNew {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.conns = append(s.conns, c); len(s.conns) > maxConns {
		_ = s.conns[0].SetDeadline(time.Unix(1, 0))
		_ = s.conns[0].(*tls.Conn).NetConn().Close()
		s.conns = s.conns[1:]
	}
}

func (s *Server) answer(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.URL.Path != path:
		http.Error(w, "This Ringo node waits for its adoption. Run on your PC, with the code on the machine's console:\n\n  ringoctl node adopt ADDRESS\n\nOr choose Cluster, Add a node on the page of another node.", http.StatusServiceUnavailable)
	case !s.Code.proves(r.Header.Get(proofHeader), byPC, s.pair.Certificate):
		refuse(w, http.StatusForbidden, "this is not the code on the machine's console")
	case r.Method == http.MethodGet:
		w.Header().Set(proofHeader, s.Code.proof(byMachine, s.pair.Certificate))
		if s.locked != nil {
			_ = json.NewEncoder(w).Encode(s.locked) // fails only if the client has gone
		}
	case s.locked != nil:
		_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(sealTime)) // otherwise the shorter limit stays
		if err := s.takeKey(r); err != nil {
			refuse(w, http.StatusConflict, advice.Text(err))
		}
	default:
		if err := s.take(r); err != nil {
			refuse(w, http.StatusConflict, err.Error())
		}
	}
}

// take reads the keys. The first that are accepted count.
func (s *Server) take(r *http.Request) error {
	s.reading.Lock()
	defer s.reading.Unlock()
	text, err := io.ReadAll(http.MaxBytesReader(nil, r.Body, limits.DirectoryBytes))
	if err != nil {
		return err
	}
	if _, err := jsonscan.Check(text, limits.DirectoryValues, nil); err != nil {
		return fmt.Errorf("%w: %w", keys.ErrFile, err)
	}
	k, err := keys.Parse(text)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.adopted != nil {
		return ErrAdopted
	}
	from, _, _ := net.SplitHostPort(r.RemoteAddr)
	if err := s.accept(k, from); err != nil {
		return err
	}
	s.adopted = k
	close(s.done)
	return nil
}

func refuse(w http.ResponseWriter, status int, found string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v1.Error{Status: status, Code: errcode.OfStatus(status), Found: limits.Cut(found, limits.ErrorText)}) // fails only if the client has gone
}
