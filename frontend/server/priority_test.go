package server

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

// markListener reports when its connections enter and leave the background class.
type markListener struct {
	net.Listener
	events chan<- string
}

func (l markListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err == nil {
		c.(*conn).enterBackground = func() func() {
			l.events <- "enter"
			return func() { l.events <- "leave" }
		}
	}
	return c, err
}

func TestOnlyActiveRequestsAreBackgroundWork(t *testing.T) {
	events := make(chan string, 100)
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/events":
			leaveBackground(r)
		case "/console":
			if c, _, err := http.NewResponseController(w).Hijack(); err == nil {
				defer c.Close()
				defer io.WriteString(c, "HTTP/1.1 204 No Content\r\n\r\n")
			}
		}
		events <- r.URL.Path
	}))
	s.Listener = markListener{new(conns).guard(s.Listener), events}
	s.Config.ConnState, s.Config.ConnContext = followState, withConn
	s.StartTLS()
	defer s.Close()
	for _, path := range []string{"/list", "/events", "/console"} { // on one connection
		answer, err := s.Client().Get(s.URL + path)
		require.NoError(t, err)
		require.NoError(t, answer.Body.Close())
	}
	var got []string
	for len(events) > 0 {
		got = append(got, <-events)
	}
	require.Equal(t, []string{"enter", "/list", "leave", "enter", "leave", "/events", "enter", "leave", "/console"}, got)
}
