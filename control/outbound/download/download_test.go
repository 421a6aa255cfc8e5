package download

import (
	"bytes"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/control/outbound"
	"ringo/testkit/memnet"
)

var content = func() []byte {
	data := make([]byte, 100_000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	return data
}()

// web is a network in memory with web servers.
type web struct {
	*testing.T
	network  memnet.Network
	config   outbound.Config
	verified bool

	mu       sync.Mutex
	requests []*http.Request
}

func inWeb(t *testing.T, test func(*web)) {
	synctest.Test(t, func(t *testing.T) {
		w := &web{T: t}
		w.config.Dial = w.network.Dial
		test(w)
	})
}

// serve answers at an address, with TLS at port 443. n counts that server's requests from 0.
func (w *web) serve(address string, handle func(a http.ResponseWriter, q *http.Request, n int)) {
	count := 0
	s := &httptest.Server{Listener: w.network.Listen(address), Config: &http.Server{ErrorLog: log.New(io.Discard, "", 0)}}
	s.Config.Handler = http.HandlerFunc(func(a http.ResponseWriter, q *http.Request) {
		w.mu.Lock()
		n := count
		count, w.requests = n+1, append(w.requests, q)
		w.mu.Unlock()
		handle(a, q, n)
	})
	w.Cleanup(s.Close)
	if !strings.HasSuffix(address, ":443") {
		s.Start()
		return
	}
	s.StartTLS()
	w.config.CA = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}))
}

func (w *web) redirect(address, to string) {
	w.serve(address, func(a http.ResponseWriter, q *http.Request, _ int) { http.Redirect(a, q, to, http.StatusFound) })
}

func (w *web) open(text string) (*File, error) {
	u, err := ParseURL(text)
	require.NoError(w, err)
	open := Open
	if w.verified {
		open = OpenVerified
	}
	f, err := open(w.Context(), w.config, u)
	if err == nil {
		w.Cleanup(f.Close)
	}
	return f, err
}

// get fails unless the file is content.
func (w *web) get(text string, verified bool) error {
	w.verified = verified
	f, err := w.open(text)
	if err != nil {
		return err
	}
	got, err := io.ReadAll(f)
	require.True(w, bytes.HasPrefix(content, got) && (err != nil || len(got) == len(content)), "%d wrong bytes", len(got))
	return err
}

// breaking ends a connection after so many bytes of the body.
type breaking struct {
	http.ResponseWriter
	left int
}

func (b *breaking) Write(p []byte) (int, error) {
	n, err := b.ResponseWriter.Write(p[:min(len(p), b.left)])
	b.left -= n
	if n < len(p) {
		b.ResponseWriter.(http.Flusher).Flush()
		panic(http.ErrAbortHandler)
	}
	return n, err
}

// send answers as net/http does, for at most so many bytes.
func send(a http.ResponseWriter, q *http.Request, tag string, most int) {
	if tag != "" {
		a.Header().Set("ETag", tag)
	}
	http.ServeContent(&breaking{a, most}, q, "", time.Time{}, bytes.NewReader(content))
}

func whole(a http.ResponseWriter, q *http.Request, _ int) { send(a, q, `"1"`, len(content)) }

func TestResume(t *testing.T) {
	type handler = func(http.ResponseWriter, *http.Request, int)
	tags := func(first, later string) handler {
		return func(a http.ResponseWriter, q *http.Request, n int) {
			send(a, q, []string{first, later}[min(n, 1)], 40_000+n*len(content))
		}
	}
	without := func(name string, h handler) handler {
		return func(a http.ResponseWriter, q *http.Request, n int) {
			q.Header.Del(name)
			h(a, q, n)
		}
	}
	for name, c := range map[string]struct {
		handle   handler
		verified bool
		want     string
	}{
		"by its ETag": {handle: func(a http.ResponseWriter, q *http.Request, _ int) { send(a, q, `"1"`, 9000) }},
		"by its date, since the ETag is weak": {handle: func(a http.ResponseWriter, q *http.Request, _ int) {
			a.Header().Set("ETag", `W/"1"`)
			http.ServeContent(&breaking{a, 9000}, q, "", time.Unix(1e8, 0), bytes.NewReader(content))
		}},
		"without ranges":                 {handle: without("Range", tags(`"1"`, `"1"`))},
		"changed":                        {handle: tags(`"1"`, `"2"`), want: "has changed"},
		"changed, and If-Range ignored":  {handle: without("If-Range", tags(`"1"`, `"2"`)), want: "has changed"},
		"another mirror with a checksum": {handle: tags(`"1"`, `"2"`), verified: true},
		"without a validator":            {handle: tags("", ""), want: "only with a checksum"},
		"by a checksum":                  {handle: tags("", ""), verified: true},
		"another part": {want: "another part", handle: func(a http.ResponseWriter, q *http.Request, n int) {
			if n > 0 {
				q.Header.Set("Range", "bytes=50000-")
			}
			send(a, q, `"1"`, 40_000)
		}},
		"after silence": {handle: func(a http.ResponseWriter, q *http.Request, n int) {
			if n == 1 {
				<-q.Context().Done()
			}
			send(a, q, `"1"`, 60_000)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			inWeb(t, func(w *web) {
				w.serve("example.com:80", c.handle)
				err := w.get("http://example.com/a", c.verified)
				if c.want == "" {
					require.NoError(w, err)
				} else {
					require.ErrorContains(w, err, c.want)
				}
			})
		})
	}
}

func TestReadContinuesAfterAnInterruption(t *testing.T) {
	inWeb(t, func(w *web) {
		w.serve("example.com:80", func(a http.ResponseWriter, q *http.Request, n int) {
			if n > 0 && n <= maxRetries+2 {
				a.WriteHeader(http.StatusServiceUnavailable)
				return
			}
			send(a, q, `"1"`, 60_000)
		})
		f, err := w.open("http://example.com/a")
		require.NoError(w, err)
		first, err := io.ReadAll(f)
		require.ErrorIs(w, err, ErrInterrupted)
		require.ErrorContains(w, err, "503")
		rest, err := io.ReadAll(f)
		require.NoError(w, err)
		require.True(w, bytes.Equal(content, append(first, rest...)))
		last := w.requests[len(w.requests)-1].Header
		require.Equal(w, []string{"bytes=60000-", `"1"`}, []string{last.Get("Range"), last.Get("If-Range")})
	})
}

func TestSignedURLExpires(t *testing.T) {
	inWeb(t, func(w *web) {
		w.serve("example.com:80", func(a http.ResponseWriter, q *http.Request, n int) {
			http.Redirect(a, q, fmt.Sprint("http://cdn.example.com/", n), http.StatusFound)
		})
		w.serve("cdn.example.com:80", func(a http.ResponseWriter, q *http.Request, n int) {
			if n > 0 && q.URL.Path == "/0" {
				a.WriteHeader(http.StatusForbidden)
				return
			}
			send(a, q, `"1"`, 60_000)
		})
		require.NoError(w, w.get("http://example.com/a", false))
	})
}

func TestRedirects(t *testing.T) {
	inWeb(t, func(w *web) {
		w.serve("example.com:443", func(a http.ResponseWriter, q *http.Request, _ int) {
			http.Redirect(a, q, map[string]string{
				"/a": "b", "/b": "https://eve:x@cdn.example.com/c", "/down": "http://plain.example.com/?hush", "/loop": "/loop", "/ftp": "ftp://example.com/",
			}[q.URL.Path], http.StatusTemporaryRedirect)
		})
		w.serve("cdn.example.com:443", whole)
		w.serve("plain.example.com:80", whole)
		w.serve("localhost:80", whole)
		w.serve("127.0.0.1:80", whole)
		w.redirect("name.example.com:80", "http://localhost/")
		w.redirect("address.example.com:80", "http://127.0.0.1/")

		require.NoError(w, w.get("https://ann:hush@example.com/a", false))
		var users []string
		for _, q := range w.requests {
			user, _, _ := q.BasicAuth()
			users = append(users, user)
		}
		require.Equal(w, []string{"ann", "ann", ""}, users)
		for url, want := range map[string]string{
			"https://ann:hush@example.com/down": "from https to http", "https://example.com/loop?hush": "more than 10 times", "https://example.com/ftp": "no HTTP URL",
			"http://name.example.com": "local address", "http://address.example.com": "local address",
		} {
			err := w.get(url, false)
			require.ErrorContains(w, err, want)
			require.NotContains(w, err.Error(), "hush")
		}
		for _, q := range w.requests {
			require.NotContains(w, []string{"plain.example.com", "localhost", "127.0.0.1"}, q.Host)
		}
		require.NoError(w, w.get("https://ann:hush@example.com/down", true))
		require.Empty(w, w.requests[len(w.requests)-1].Header.Get("Authorization"))
		w.config.CA = ""
		require.ErrorContains(w, w.get("https://cdn.example.com/c", false), "certificate")
	})
}

func TestRefusals(t *testing.T) {
	inWeb(t, func(w *web) {
		w.serve("example.com:80", func(a http.ResponseWriter, q *http.Request, _ int) {
			switch q.URL.Path {
			case "/endless":
				a.(http.Flusher).Flush()
			case "/brotli":
				a.Header().Set("Content-Encoding", "br")
				_, _ = a.Write([]byte("x"))
			case "/page":
				a.(http.Flusher).Flush()
				_, _ = io.WriteString(a, "<!DOCTYPE html><html></html>")
			case "/framed":
				a.Header().Set("Content-Encoding", "aws-chunked")
				_, _ = io.WriteString(a, "1;chunk-signature=00\r\nx\r\n")
			case "/silent":
				<-q.Context().Done()
			case "/absent":
				http.NotFound(a, q)
			}
		})
		for path, want := range map[string]string{
			"endless": "is empty", "empty": "is empty", "page": "web page", "brotli": "encoding", "framed": "encoding",
			"silent": "silent for 2m", "absent": "404 Not Found",
		} {
			require.ErrorContains(w, w.get("http://example.com/"+path, false), want)
		}
	})
}

func TestProxy(t *testing.T) {
	inWeb(t, func(w *web) {
		w.serve("example.com:443", whole)
		w.serve("proxy:3128", func(a http.ResponseWriter, q *http.Request, _ int) {
			if q.Method != http.MethodConnect {
				http.Redirect(a, q, "https://example.com/b", http.StatusFound)
				return
			}
			to, _ := w.network.Dial(q.Context(), "tcp", q.Host)
			from, _, _ := a.(http.Hijacker).Hijack()
			_, _ = io.WriteString(from, "HTTP/1.1 200 OK\r\n\r\n")
			go func() {
				_, _ = io.Copy(to, from)
				to.Close()
			}()
			_, _ = io.Copy(from, to)
			from.Close()
		})
		w.config.Proxy = "http://proxy:3128"
		require.NoError(w, w.get("http://behind.example.com/a", false))
		var asked []string
		for _, q := range w.requests {
			asked = append(asked, q.Method+" "+q.RequestURI)
		}
		require.Equal(w, []string{"GET http://behind.example.com/a", "CONNECT example.com:443", "GET /b"}, asked)
	})
}

func TestAFileWithoutASize(t *testing.T) {
	chunked := func(a http.ResponseWriter, tag string, most int) {
		a.Header().Set("ETag", tag)
		a.(http.Flusher).Flush()
		_, _ = (&breaking{a, most}).Write(content)
	}
	for name, c := range map[string]struct {
		tag    string
		first  int // bytes before the first connection breaks
		ranges bool
		want   string
	}{
		"resumed by a range":     {tag: `"1"`, first: 40_000, ranges: true},
		"resumed from the start": {tag: `"1"`, first: 40_000},
		"broken at its end":      {tag: `"1"`, first: len(content), ranges: true},
		"broken for good":        {first: 40_000, want: "only with a checksum"},
	} {
		t.Run(name, func(t *testing.T) {
			inWeb(t, func(w *web) {
				w.serve("example.com:80", func(a http.ResponseWriter, q *http.Request, n int) {
					switch {
					case n == 0:
						chunked(a, c.tag, c.first)
						a.(http.Flusher).Flush()
						panic(http.ErrAbortHandler)
					case c.ranges:
						whole(a, q, n)
					default:
						chunked(a, c.tag, len(content))
					}
				})
				err := w.get("http://example.com/a", false)
				if c.want == "" {
					require.NoError(w, err)
				} else {
					require.ErrorContains(w, err, c.want)
				}
			})
		})
	}
}

func TestEncodingsThatAreOnlyAnnounced(t *testing.T) {
	for encoding, verified := range map[string]bool{"aws-chunked": false, "gzip, aws-chunked": false, "UTF-8": false, "br": true} {
		inWeb(t, func(w *web) {
			w.serve("example.com:80", func(a http.ResponseWriter, _ *http.Request, _ int) {
				a.Header().Set("Content-Encoding", encoding)
				_, _ = a.Write(content)
			})
			require.NoError(w, w.get("http://example.com/a", verified), encoding)
		})
	}
}

func TestLooseBytesAreEscaped(t *testing.T) {
	for given, want := range map[string]string{
		"/a?name=Server 2025.iso&s=a%2Fb": "/a?name=Server%202025.iso&s=a%2Fb",
		"/für a%2Fb|c?ü=\"{}\"":           "/f%C3%BCr%20a%2Fb%7Cc?%C3%BC=%22{}%22",
		"/100%.iso":                       "/100%25.iso",
	} {
		inWeb(t, func(w *web) {
			w.serve("example.com:80", whole)
			w.serve("cdn.example.com:80", func(a http.ResponseWriter, _ *http.Request, _ int) {
				a.Header().Set("Location", "http://example.com"+given)
				a.WriteHeader(http.StatusFound)
			})
			for _, url := range []string{"http://example.com" + given, "http://cdn.example.com/"} {
				require.NoError(w, w.get(url, false))
				require.Equal(w, want, w.requests[len(w.requests)-1].RequestURI)
			}
		})
	}
}
