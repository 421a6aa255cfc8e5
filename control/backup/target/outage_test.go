package target_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/control/backup/target"
	"ringo/control/outbound"
	"ringo/internal/wait"
	"ringo/testkit/memnet"
)

// s3InMemory opens a bucket whose server is a handler. It is for a synctest bubble.
func s3InMemory(t *testing.T, serve http.HandlerFunc) target.Store {
	network := new(memnet.Network)
	server := &http.Server{Handler: serve}
	l := network.Listen("server:9000")
	go func() { _ = server.Serve(l) }()
	t.Cleanup(func() { _ = server.Close() })
	return open(t, target.Config{URL: "s3+http://server:9000/bucket", Secret: "a:b", Outbound: outbound.Config{Dial: network.Dial}})
}

func refuse(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
}

func read(ctx context.Context, s target.Store, name string) error {
	_, err := s.Get(ctx, name, "", 0, make([]byte, 1))
	return err
}

func TestAnOutageOfMinutesIsADelay(t *testing.T) {
	for name, fail := range map[string]http.HandlerFunc{
		"busy":   func(w http.ResponseWriter, _ *http.Request) { refuse(w, http.StatusServiceUnavailable, "SlowDown") },
		"reset":  func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
		"silent": func(_ http.ResponseWriter, q *http.Request) { wait.Sleep(q.Context(), time.Hour) },
	} {
		synctest.Test(t, func(t *testing.T) {
			var end atomic.Int64
			s := s3InMemory(t, func(w http.ResponseWriter, q *http.Request) {
				if time.Now().Unix() < end.Load() {
					fail(w, q)
				} else {
					http.ServeContent(w, q, "", time.Now(), strings.NewReader("x"))
				}
			})
			during := func(outage time.Duration) (time.Duration, error) {
				began := time.Now()
				end.Store(began.Add(outage).Unix())
				err := read(t.Context(), s, "a")
				return time.Since(began), err
			}
			took, err := during(time.Hour)
			require.Error(t, err, name)
			require.LessOrEqual(t, took, 2*time.Minute, "a server that has never answered is not waited for")
			_, err = during(0)
			require.NoError(t, err, name)
			_, err = during(8 * time.Minute)
			require.NoError(t, err, name)

			took, err = during(time.Hour)
			require.Error(t, err, name)
			require.Less(t, took, 15*time.Minute, name)
			took, _ = during(time.Hour)
			require.LessOrEqual(t, took, 2*time.Minute, "the operations of a store wait once, not each")
		})
	}
}

func TestArchivedObjects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := s3InMemory(t, func(w http.ResponseWriter, q *http.Request) {
			if q.URL.Query().Has("versioning") {
				fmt.Fprint(w, "<VersioningConfiguration/>")
			} else if q.URL.Query().Has("prefix") {
				fmt.Fprint(w, "<ListBucketResult>")
				for _, class := range []string{"DEEP_ARCHIVE", "GLACIER", "GLACIER_IR", "STANDARD"} {
					fmt.Fprintf(w, "<Contents><Key>%s</Key><StorageClass>%[1]s</StorageClass></Contents>", class)
				}
				fmt.Fprint(w, "</ListBucketResult>")
			} else {
				refuse(w, http.StatusForbidden, "InvalidObjectState")
			}
		})
		archived := map[string]bool{}
		require.NoError(t, s.List(t.Context(), "", func(o target.Object) error {
			archived[o.Name] = o.Archived
			return nil
		}))
		require.Equal(t, map[string]bool{"DEEP_ARCHIVE": true, "GLACIER": true, "GLACIER_IR": false, "STANDARD": false}, archived)
		require.ErrorIs(t, read(t.Context(), s, "GLACIER"), target.ErrArchived)
	})
}

func TestALostObjectIsToldFromAnOutage(t *testing.T) {
	for code, lost := range map[string]bool{"InternalError": true, "SlowDownRead": true, "SlowDown": false} {
		synctest.Test(t, func(t *testing.T) {
			var outageEnd atomic.Int64
			s := s3InMemory(t, func(w http.ResponseWriter, q *http.Request) {
				switch query := q.URL.Query(); {
				case time.Now().Unix() < outageEnd.Load() || strings.Contains(q.URL.Path, "bad"):
					refuse(w, http.StatusServiceUnavailable, code)
				case query.Has("versioning"):
					fmt.Fprint(w, "<VersioningConfiguration/>")
				case query.Has("prefix"):
					fmt.Fprintf(w, "<ListBucketResult><Contents><Key>%s</Key></Contents></ListBucketResult>", query.Get("prefix"))
				default:
					http.ServeContent(w, q, "", time.Now(), strings.NewReader("x"))
				}
			})
			require.NoError(t, read(t.Context(), s, "good"))
			require.Equal(t, lost, errors.Is(read(t.Context(), s, "bad"), target.ErrUnreadable), code)
			began := time.Now()
			if lost {
				require.ErrorIs(t, read(t.Context(), s, "bad too"), target.ErrUnreadable)
				require.Less(t, time.Since(began), time.Second, "only the first is waited for")
			}
			require.NoError(t, read(t.Context(), s, "good"))
			outageEnd.Store(time.Now().Add(5 * time.Minute).Unix())
			require.NoError(t, read(t.Context(), s, "good"), code)
			outageEnd.Store(time.Now().Add(time.Hour).Unix())
			require.NotErrorIs(t, read(t.Context(), s, "good"), target.ErrUnreadable, code)
		})
	}
}
