package qemutests

import (
	"io"
	"net"
	"net/http"
	"strings"
)

// servePage starts the web server that the test case asks for, and tells the script its
// port. It answers until end is called.
func (s *Case) servePage() (end func(), err error) {
	if s.Page == "" {
		return func() {}, nil
	}
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	_, port, _ := net.SplitHostPort(l.Addr().String())
	for i := range s.Script { // a copy of the test case's own
		s.Script[i].Send = strings.ReplaceAll(s.Script[i].Send, "{port}", port)
	}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, s.Page)
	})}
	go func() { _ = server.Serve(l) }() // ends with Close
	return func() { _ = server.Close() }, nil
}
