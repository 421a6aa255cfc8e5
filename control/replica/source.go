package replica

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/outbound"
	"ringo/internal/jsonscan"
	"ringo/internal/limits"
	"ringo/internal/vmid"
	"ringo/node/log"
	"ringo/storage/sparse"
)

const (
	// reachTimeout is how long a node of the source may take for its first answer.
	reachTimeout = 15 * time.Second
	// callTimeout bounds any other request but a download. A snapshot waits for the guest's freeze.
	callTimeout = 3 * time.Minute
	// maxAnswer bounds an answer in JSON, and maxHeader the head of any, in bytes.
	maxAnswer = 1 << 20
	maxHeader = 16 << 10
	// maxQuoted is how much of a text of the source is shown.
	maxQuoted = 300
)

// source is a node of the source, as far as one VM goes.
type source struct {
	address, vm, token string
	transport          *http.Transport
}

// refusal is an answer of the source that is no success.
type refusal struct {
	status int
	text   string
}

func (r *refusal) Error() string { return fmt.Sprintf("the source answers %d: %s", r.status, r.text) }

func hasStatus(err error, status int) bool {
	r, ok := errors.AsType[*refusal](err)
	return ok && r.status == status
}

// addressOf returns HOST:PORT, or "" if a text names no node.
func addressOf(from string) string {
	u, err := url.Parse("https://" + strings.TrimPrefix(from, "https://"))
	if err != nil || u.Hostname() == "" || u.User != nil || u.Path != "" && u.Path != "/" || u.RawQuery+u.Fragment != "" || len(from) > 255 {
		return ""
	}
	return net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "443"))
}

// reach finds a node that answers for the VM. The nodes of a cluster forward the requests for an HA VM;
// a local VM is only on its own node. One that has snapshots of the replica is preferred.
//
// It asks by the VM's ID if that is known. If the source knows no such VM, the answer is of the VM that has its name.
// That may have been restored from the replica's source, and checkSameVM decides.
func (m *Manager) reach(ctx context.Context, d *definition) (*source, v1.ExportSource, error) {
	vm := m.sourceVM(d)
	found, state, refusing, err := m.ask(ctx, d, d.From, vm)
	if found == nil && vm.ID != "" && len(refusing) > 0 {
		found, state, _, err = m.ask(ctx, d, refusing, vmid.Ref{Name: vm.Name})
	}
	return found, state, err
}

// ask asks some nodes of the source for a VM. refusing are the nodes that work, but do not answer for it.
func (m *Manager) ask(ctx context.Context, d *definition, addresses []string, vm vmid.Ref) (found *source, state v1.ExportSource, refusing []string, err error) {
	token, err := m.env.Secret(d.Secret)
	if err != nil {
		return nil, state, nil, err
	}
	var failures []string
	for _, address := range addresses {
		s := m.newSource(d, address, vm.Selector(), strings.TrimSpace(token))
		asking, cancel := context.WithTimeout(ctx, reachTimeout)
		x, err := s.bases(asking, v1.ExportBases{Key: d.Key})
		cancel()
		if id := vmid.ID(x.Identity.ID); id.Valid() {
			s.vm = id.Selector() // the name may pass to another VM during the sync
		}
		switch {
		case err != nil:
			failures = append(failures, address+": "+s.quote(err.Error()))
			if r, ok := errors.AsType[*refusal](err); ok && r.status < http.StatusInternalServerError {
				refusing = append(refusing, address)
			}
		case len(x.Snapshots) > 0:
			return s, x, nil, nil
		case found == nil:
			found, state = s, x
		}
	}
	if found == nil {
		err = cmp.Or(ctx.Err(), errcode.PeerFailed.New(fmt.Sprintf("no node of the source answers for the VM %s: %s", vm.Name, strings.Join(failures, "; ")), ""))
	}
	return found, state, refusing, err
}

func (m *Manager) newSource(d *definition, address, vm, token string) *source {
	out := outbound.Config{Dial: m.env.Dial, Proxy: d.Proxy, Idle: callTimeout}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(d.CA))
	// Any node of the installation may answer, and its certificate need not have an address that is forwarded.
	config := &tls.Config{MinVersion: tls.VersionTLS13, InsecureSkipVerify: true, VerifyConnection: func(c tls.ConnectionState) error {
		intermediates := x509.NewCertPool()
		for _, shown := range c.PeerCertificates[1:] {
			intermediates.AddCert(shown)
		}
		_, err := c.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: intermediates})
		return err
	}}
	return &source{address, vm, token, &http.Transport{
		DisableKeepAlives: true, DisableCompression: true, MaxResponseHeaderBytes: maxHeader,
		DialTLSContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			conn, err := out.Connect(ctx, address)
			if err != nil {
				return nil, err
			}
			ctx, cancel := context.WithTimeout(ctx, reachTimeout)
			defer cancel()
			c := tls.Client(conn, config)
			if err := c.HandshakeContext(ctx); err != nil {
				_ = conn.Close()
				return nil, err
			}
			return c, nil
		},
	}}
}

// quote makes a text of the source fit for logs and errors.
func (s *source) quote(text string) string {
	if s.token != "" {
		text = strings.ReplaceAll(text, s.token, "(hidden)")
	}
	return log.Printable(limits.Cut(text, maxQuoted))
}

// send makes a request below the VM's path. The caller closes the body. A redirect is a refusal.
func (s *source) send(ctx context.Context, method, path string, in any) (io.ReadCloser, error) {
	var body io.Reader
	if in != nil {
		body = bytes.NewReader(encoded(in))
	}
	q, err := http.NewRequestWithContext(ctx, method, "https://"+s.address+"/v1/vms/"+url.PathEscape(s.vm)+path, body)
	if err != nil {
		return nil, errors.New(s.quote(err.Error()))
	}
	q.Header.Set("Authorization", "Bearer "+s.token)
	q.Header.Set("Content-Type", "application/json")
	a, err := s.transport.RoundTrip(q)
	if err != nil {
		return nil, cmp.Or(ctx.Err(), errors.New(s.quote(err.Error())))
	}
	if a.StatusCode/100 == 2 {
		return a.Body, nil
	}
	defer a.Body.Close()
	var e v1.Error
	_ = decode(a.Body, &e) // the status is enough
	if e.Code == errcode.NoRoute {
		e.Found = "it runs a version of Ringo without replication"
	}
	return nil, &refusal{a.StatusCode, s.quote(cmp.Or(e.Found, http.StatusText(a.StatusCode)))}
}

func (s *source) call(ctx context.Context, method, path string, in, out any) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	body, err := s.send(ctx, method, path, in)
	if err != nil {
		return err
	}
	defer body.Close()
	if out == nil {
		return nil
	}
	if err := decode(body, out); err != nil {
		return errors.New("the source's answer cannot be read: " + s.quote(err.Error()))
	}
	return nil
}

// decode reads an answer. It bounds the values too, since each costs far more memory than its text.
func decode(body io.Reader, out any) error {
	text, err := io.ReadAll(io.LimitReader(body, maxAnswer))
	if err != nil {
		return err
	}
	return jsonscan.Unmarshal(text, limits.JSONValues, out)
}

func (s *source) bases(ctx context.Context, b v1.ExportBases) (x v1.ExportSource, err error) {
	err = s.call(ctx, http.MethodPost, "/export-bases", b, &x)
	return x, err
}

func (s *source) open(ctx context.Context, n v1.NewExport) (*v1.Export, error) {
	x := new(v1.Export)
	return x, s.call(ctx, http.MethodPost, "/exports", n, x)
}

// close ends an export, also after ctx has. After an error, what was read may not be of one instant.
func (s *source) close(ctx context.Context, x *v1.Export) error {
	if ctx.Err() != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
		defer cancel()
	}
	return s.call(ctx, http.MethodDelete, "/exports/"+url.PathEscape(x.ID), nil, nil)
}

// download passes a disk, or its changes, to write, from where it is done on.
func (s *source) download(ctx context.Context, x *v1.Export, k *disk, write func(at, zeroes uint64, data []byte) error) error {
	// Each record has a time limit, so that a source cannot hold a sync by a byte now and then.
	limited, cancel := context.WithCancel(ctx)
	defer cancel()
	stalled := time.AfterFunc(callTimeout, cancel)
	defer stalled.Stop()
	body, err := s.send(limited, http.MethodGet, fmt.Sprintf("/exports/%s/content?disk=%d&offset=%d&changes=%t", url.PathEscape(x.ID), k.Number, k.Done, k.Incremental), nil)
	if err == nil {
		defer body.Close()
		err = sparse.ReadDelta(body, k.Done, k.Size, func(at, zeroes uint64, data []byte) error {
			stalled.Stop()
			defer stalled.Reset(callTimeout)
			return write(at, zeroes, data)
		})
	}
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		return fmt.Errorf("the source has sent no complete record for %v", callTimeout)
	}
	return err
}
