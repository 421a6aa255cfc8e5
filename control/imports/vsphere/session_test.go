package vsphere

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/vmware/govmomi/vim25/soap"
)

const envelope = `<Envelope xmlns="http://schemas.xmlsoap.org/soap/envelope/" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"><Body>`

// faultyServer accepts one login, and leaves the later requests to a handler. It counts these.
func faultyServer(t *testing.T, later func(w http.ResponseWriter, r *http.Request, login bool)) (*Session, *atomic.Int32) {
	var requests atomic.Int32
	requests.Store(-2)
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		switch requests.Add(1) {
		case -1:
			_, _ = io.WriteString(w, envelope+`<RetrieveServiceContentResponse><returnval><sessionManager type="SessionManager">s</sessionManager></returnval></RetrieveServiceContentResponse></Body></Envelope>`)
		case 0:
			_, _ = io.WriteString(w, envelope+`<LoginResponse/></Body></Envelope>`)
		default:
			later(w, r, strings.Contains(string(body), "<Login "))
		}
	}))
	t.Cleanup(server.Close)
	s, err := Connect(t.Context(), Config{Host: server.Listener.Addr().String(), User: "root", Password: "pw", Thumbprint: soap.ThumbprintSHA256(server.Certificate())})
	require.NoError(t, err)
	return s, &requests
}

func readFortyVMs(t *testing.T, s *Session, want string) {
	for range 40 {
		_, err := s.Read(t.Context(), Entry{})
		require.ErrorContains(t, err, want)
	}
}

func TestAnAnswerWithoutEndIsCut(t *testing.T) {
	s, _ := faultyServer(t, func(w http.ResponseWriter, _ *http.Request, _ bool) {
		for _, err := io.WriteString(w, envelope); err == nil; {
			_, err = io.WriteString(w, strings.Repeat("a", 4096))
		}
	})
	s.config.AnswerBytes, s.callTime = 1<<16, 5*time.Second
	_, err := s.Read(t.Context(), Entry{})
	require.ErrorContains(t, err, errTooLong.Error())
}

func TestASilentServerIsGivenUp(t *testing.T) {
	s, requests := faultyServer(t, func(_ http.ResponseWriter, r *http.Request, _ bool) { <-r.Context().Done() })
	s.callTime = 30 * time.Millisecond
	readFortyVMs(t, s, "has not answered")
	require.LessOrEqual(t, int(requests.Load()), maxTimeouts)
}

// TestAChangedPasswordIsTriedOnce, since a server locks the account after a few.
func TestAChangedPasswordIsTriedOnce(t *testing.T) {
	s, requests := faultyServer(t, func(w http.ResponseWriter, _ *http.Request, login bool) {
		kind := map[bool]string{false: "NotAuthenticated", true: "InvalidLogin"}[login]
		w.WriteHeader(http.StatusInternalServerError)
		_, _ = io.WriteString(w, envelope+`<Fault><detail><Fault xsi:type="`+kind+`"/></detail></Fault></Body></Envelope>`)
	})
	readFortyVMs(t, s, "wrong user name or password")
	require.EqualValues(t, 2, requests.Load())
}

func TestHostileAnswersAreBounded(t *testing.T) {
	for name, text := range map[string]string{
		"elements":   strings.Repeat("<a/>", 1<<20/bytesPerElement),
		"depth":      strings.Repeat("<a>", maxNesting),
		"attributes": "<a" + strings.Repeat(` a=">"`, maxAttributes+1),
	} {
		_, err := parse(strings.NewReader(envelope+text), 1<<20)
		require.ErrorIs(t, err, errTooLong, name)
	}
}

func TestAnInventoryWithoutEndIsCut(t *testing.T) {
	object := `<objects><obj type="VirtualMachine">vm-1</obj></objects>`
	s, _ := faultyServer(t, func(w http.ResponseWriter, _ *http.Request, _ bool) {
		_, _ = io.WriteString(w, envelope+"<CreateContainerViewResponse/>")
		for _, method := range []string{"RetrievePropertiesExResponse", "ContinueRetrievePropertiesExResponse"} {
			_, _ = io.WriteString(w, "<"+method+"><returnval><token>1</token>"+strings.Repeat(object, 20_001)+"</returnval></"+method+">")
		}
		_, _ = io.WriteString(w, "</Body></Envelope>")
	})
	_, err := s.Find(t.Context(), "*")
	require.ErrorContains(t, err, "more than 60000 objects")
}

func TestAFaultDoesNotRepeatThePassword(t *testing.T) {
	s, _ := faultyServer(t, func(w http.ResponseWriter, _ *http.Request, _ bool) {
		_, _ = io.WriteString(w, envelope+`<Fault><faultstring>got pw</faultstring></Fault></Body></Envelope>`)
	})
	_, err := s.Read(t.Context(), Entry{})
	require.ErrorContains(t, err, "a text that repeats the password")
}
