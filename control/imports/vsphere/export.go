package vsphere

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"ringo/internal/panics"
)

// leaseRenewal is how often a lease is renewed. A lease expires after 5 minutes without renewal.
const leaseRenewal = 30 * time.Second

// Export is a lease on the disks of a snapshot. With it, the host sends the disks even if their files are locked.
type Export struct {
	session *Session
	lease   ref
	devices []*element
	stop    context.CancelFunc
	renewer panics.Group
}

// Export starts the export of a snapshot. The caller must close the result.
func (s *Session) Export(ctx context.Context, x Snapshot) (*Export, error) {
	lease, err := s.invoke(ctx, x.ref, "ExportSnapshot")
	if err != nil {
		return nil, err
	}
	e := &Export{session: s, lease: lease.ref()}
	ctx, e.stop = context.WithCancel(ctx)
	if err := e.awaitReady(ctx); err != nil {
		e.Close()
		return nil, err
	}
	e.renewer.Go(func() {
		for sleep(ctx, leaseRenewal) == nil {
			_, _ = s.invoke(ctx, e.lease, "HttpNfcLeaseProgress", value("percent", 50)) // a lost lease ends the download
		}
	})
	return e, nil
}

func (e *Export) awaitReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, e.session.callTime)
	defer cancel()
	for n := 0; ; n++ {
		p, err := e.session.retrieve(ctx, e.lease, "state", "info", "error")
		switch {
		case err != nil:
			return err
		case p.str("state") == "ready":
			e.devices = p.get("info").all("deviceUrl")
			return nil
		case p.str("state") != "initializing":
			return e.session.newFault(p.get("error", "fault"), p.str("error", "localizedMessage"))
		}
		if err := e.session.pause(ctx, n); err != nil {
			return err
		}
	}
}

// Close ends the lease.
func (e *Export) Close() {
	e.stop()
	e.renewer.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), e.session.callTime)
	defer cancel()
	_, _ = e.session.invoke(ctx, e.lease, "HttpNfcLeaseComplete") // otherwise it expires
}

// Open returns a disk as a stream-optimized VMDK image. It cannot be resumed.
func (e *Export) Open(ctx context.Context, d FrozenDisk) (io.ReadCloser, error) {
	address := ""
	for _, device := range e.devices {
		if strings.HasSuffix(device.str("key"), d.exportKey) {
			address = device.str("url")
		}
	}
	s := e.session
	u, err := url.Parse(address)
	if err != nil || u.Host == "" {
		return nil, errors.New("the export lacks the disk")
	}
	// Contact only the server that the user named. An ESXi host calls itself * in these URLs.
	if u.Hostname() != "*" && !strings.EqualFold(u.Hostname(), s.origin().Hostname()) {
		return nil, fmt.Errorf("the export comes from the host %.80q; name that in place of %s", u.Hostname(), s.config.Host)
	}
	u.Scheme, u.Host, u.User = "https", s.config.Host, nil
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return nil, err
	}
	answer, err := s.do(q)
	if err != nil {
		return nil, err
	}
	if answer.StatusCode != http.StatusOK {
		answer.Body.Close()
		return nil, fmt.Errorf("the server answers the export with status %d", answer.StatusCode)
	}
	return answer.Body, nil
}
