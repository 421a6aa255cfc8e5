package target

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"ringo/control/outbound"
	"ringo/internal/limits"
)

// maxVersions is how many versions of an object Versions returns.
const maxVersions = 8

// archiveClasses are the storage classes whose objects must be restored before they can be read. Other
// archive tiers show only when a read fails.
var archiveClasses = []string{"GLACIER", "DEEP_ARCHIVE"}

// s3Store is a prefix in a bucket.
type s3Store struct {
	url, bucket, prefix string
	lock                time.Duration
	client              *minio.Core
	transport           *outbound.Transport
	redact              *strings.Replacer
	versioned           atomic.Pointer[bool] // nil until the server has been asked
	sawUnreadable       atomic.Bool          // set once an object has proved unreadable
	retrier
}

func openS3(c Config, u *url.URL) (Store, error) {
	access, secret, _ := strings.Cut(strings.TrimSpace(c.Secret), ":")
	if access == "" || secret == "" || strings.ContainsFunc(access, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return nil, errors.New("the secret of an S3 target is not ACCESS-KEY:SECRET-KEY")
	}
	origin := &url.URL{Scheme: "https", Host: u.Host}
	if u.Scheme == schemePlain {
		origin.Scheme = "http"
	}
	s := &s3Store{url: c.URL, lock: c.Lock, transport: c.Outbound.Transport(origin), redact: strings.NewReplacer(secret, "(hidden)", access, "(hidden)")}
	if s.bucket, s.prefix, _ = strings.Cut(path.Clean(u.Path)[1:], "/"); s.prefix != "" {
		s.prefix += "/"
	}
	if err := s3utils.CheckValidBucketName(s.bucket); err != nil {
		return nil, err
	}
	if u.Hostname() == "s3.amazonaws.com" { // the library would go to another host
		return nil, errors.New("name the bucket's regional host, such as s3.us-east-1.amazonaws.com")
	}
	var err error
	s.client, err = minio.NewCore(u.Host, &minio.Options{
		Creds: credentials.NewStaticV4(access, secret, ""), Secure: u.Scheme == schemeS3, Transport: boundedTransport{s.transport},
		Region: cmp.Or(c.Region, s3utils.GetRegionFromURL(*origin), "us-east-1"), BucketLookup: minio.BucketLookupPath, MaxRetries: 1,
	})
	if err != nil {
		return nil, err
	}
	s.client.SetS3EnableDualstack(strings.Contains(u.Host, ".dualstack."))
	return s, nil
}

func (s *s3Store) Lock() time.Duration { return s.lock }
func (s *s3Store) String() string      { return s.url }
func (s *s3Store) Close()              { s.transport.CloseIdleConnections() }

// refusal is an error response of the server.
type refusal struct {
	status        int
	code, message string
}

func (r refusal) Error() string {
	return fmt.Sprintf("the server answers %d, %s", r.status, limits.Quote(r.code+": "+r.message))
}

// statusOf returns the status of a refusal, or 0.
func statusOf(err error) int {
	r, _ := errors.AsType[refusal](err)
	return r.status
}

// translate classifies an error of the library, and removes the credentials that a server may quote.
func (s *s3Store) translate(err error) error {
	if err == nil {
		return nil
	}
	if errors.Is(err, errTooLong) {
		return transient{errTooLong}
	}
	if errors.Is(err, http.ErrSchemeMismatch) {
		return errors.New("the server answers without TLS; the URL of such a server begins with s3+http://")
	}
	e, ok := errors.AsType[minio.ErrorResponse](err)
	if !ok {
		if inner, ok := errors.AsType[*url.Error](err); ok {
			err = inner.Err
		}
		plain := errors.New(limits.Cut(s.redact.Replace(err.Error()), 300))
		if _, untrusted := errors.AsType[*tls.CertificateVerificationError](err); untrusted {
			return plain
		}
		return transient{plain}
	}
	r := refusal{e.StatusCode, s.redact.Replace(e.Code), s.redact.Replace(e.Message)}
	switch {
	case e.Code == minio.NoSuchKey || e.Code == minio.NoSuchVersion:
		return ErrNotFound
	case e.Code == "InvalidObjectState":
		return ErrArchived
	case r.status == http.StatusPreconditionFailed:
		return ErrExists
	case r.status == http.StatusTooManyRequests || r.status == http.StatusRequestTimeout || e.Code == "RequestTimeout" || e.Code == "ConditionalRequestConflict",
		r.status >= 500 && r.status != http.StatusNotImplemented && r.status != http.StatusInsufficientStorage:
		return transient{r}
	}
	return r
}

// do makes one request, with retries.
func (s *s3Store) do(ctx context.Context, bytes int, request func(context.Context) error) error {
	return s.retry(ctx, timeFor(bytes), func(ctx context.Context) error { return s.translate(request(ctx)) })
}

func (s *s3Store) Put(ctx context.Context, name string, data []byte, o PutOptions) error {
	sum := md5.Sum(data)
	put := func(conditional bool) error {
		options := minio.PutObjectOptions{DisableContentSha256: true}
		if !o.LockUntil.IsZero() {
			options.Mode, options.RetainUntilDate = minio.Compliance, o.LockUntil.UTC()
		}
		if conditional {
			options.SetMatchETagExcept("*")
		}
		return s.do(ctx, len(data), func(ctx context.Context) error {
			body := &revocableReader{from: bytes.NewReader(data)}
			defer body.revoke()
			_, err := s.client.PutObject(ctx, s.bucket, s.prefix+name, body, int64(len(data)), base64.StdEncoding.EncodeToString(sum[:]), "", options)
			return err
		})
	}
	err := put(o.Exclusive)
	if o.Exclusive && statusOf(err) == http.StatusNotImplemented { // a server without conditional writes
		if _, err = s.Get(ctx, name, "", 0, make([]byte, 1)); errors.Is(err, ErrNotFound) {
			err = put(false)
		} else if err == nil {
			err = ErrExists
		}
	}
	return describe(s, "write", name, err)
}

// hasVersions reports whether the bucket keeps versions, as far as the credentials may know.
func (s *s3Store) hasVersions(ctx context.Context) (bool, error) {
	if known := s.versioned.Load(); known != nil {
		return *known, nil
	}
	has := s.lock > 0
	if !has {
		err := s.do(ctx, 0, func(ctx context.Context) error {
			c, err := s.client.GetBucketVersioning(ctx, s.bucket)
			has = c.Status != ""
			return err
		})
		if status := statusOf(err); err != nil && status != http.StatusForbidden && status != http.StatusMethodNotAllowed && status != http.StatusNotImplemented {
			return false, err
		}
	}
	s.versioned.Store(&has)
	return has, nil
}

// scan passes the entries with a prefix to f: by key, and then the newest version first. After a transient
// failure it goes on behind the last key that was complete, and calls restart before.
func (s *s3Store) scan(ctx context.Context, prefix string, versions bool, restart func() (after string), f func(minio.ObjectInfo) error) error {
	return s.retry(ctx, listTime, func(ctx context.Context) error {
		o := minio.ListObjectsOptions{Prefix: prefix, Recursive: true, WithVersions: versions, StartAfter: restart()}
		for e := range s.client.ListObjectsIter(ctx, s.bucket, o) {
			if e.Err != nil {
				return s.translate(e.Err)
			}
			if err := f(e); err != nil {
				return err
			}
		}
		return ctx.Err() // the library ends a canceled listing like a complete one
	})
}

func (s *s3Store) List(ctx context.Context, dir string, f func(Object) error) error {
	versions, err := s.hasVersions(ctx)
	if err != nil {
		return describe(s, "list", dir, err)
	}
	prefix := s.prefix
	if dir != "" {
		prefix += dir + "/"
	}
	var held Object // until its oldest version is known
	var after string
	pass := func() error {
		if held.Name == "" {
			return nil
		}
		after = s.prefix + held.Name
		return f(held)
	}
	err = s.scan(ctx, prefix, versions, func() string {
		held = Object{}
		return after
	}, func(e minio.ObjectInfo) (err error) {
		if e.IsDeleteMarker || !strings.HasPrefix(e.Key, prefix) || strings.HasSuffix(e.Key, "/") {
			return nil
		}
		name := e.Key[len(s.prefix):]
		if name != held.Name {
			err = pass()
		}
		held = Object{Name: name, Size: e.Size, Archived: slices.Contains(archiveClasses, e.StorageClass)}
		return err
	})
	if err == nil {
		err = pass()
	}
	return describe(s, "list", dir, err)
}

// history returns the oldest versions of an object and its oldest delete markers, the oldest first.
func (s *s3Store) history(ctx context.Context, name string, most int) (versions, markers []string, err error) {
	key := s.prefix + name
	err = s.scan(ctx, key, true, func() string {
		versions, markers = nil, nil
		return ""
	}, func(e minio.ObjectInfo) error {
		to := &versions
		if e.IsDeleteMarker {
			to = &markers
		}
		if e.Key == key && len(e.VersionID) <= 1024 {
			*to = append((*to)[max(0, len(*to)-most+1):], cmp.Or(e.VersionID, "null"))
		}
		return nil
	})
	slices.Reverse(versions)
	slices.Reverse(markers)
	return versions, markers, err
}

func (s *s3Store) Versions(ctx context.Context, name string) (versions []string, err error) {
	has, err := s.hasVersions(ctx)
	if has {
		versions, _, err = s.history(ctx, name, maxVersions)
	}
	return versions, describe(s, "list the versions of", name, err)
}

func (s *s3Store) Delete(ctx context.Context, name string) error {
	has, err := s.hasVersions(ctx)
	versions, markers := []string{""}, []string(nil)
	if has {
		versions, markers, err = s.history(ctx, name, 4096) // the next Delete takes the rest
	}
	for _, version := range append(versions, markers...) {
		if err == nil {
			err = s.deleteVersion(ctx, name, version)
		}
	}
	return describe(s, "delete", name, err)
}

func (s *s3Store) deleteVersion(ctx context.Context, name, version string) error {
	err := s.do(ctx, 0, func(ctx context.Context) error {
		return s.client.RemoveObject(ctx, s.bucket, s.prefix+name, minio.RemoveObjectOptions{VersionID: version})
	})
	if errors.Is(err, ErrNotFound) {
		return nil
	}
	// Servers have no common code for a lock.
	if statusOf(err)/100 == 4 && version != "" && !s.lockedUntil(ctx, name, version).IsZero() {
		return fmt.Errorf("%w: %w", ErrLocked, err)
	}
	return err
}

// lockedUntil returns the end of a version's lock; zero if it has none, or the server does not tell.
func (s *s3Store) lockedUntil(ctx context.Context, name, version string) (until time.Time) {
	_ = s.do(ctx, 0, func(ctx context.Context) error {
		_, t, err := s.client.GetObjectRetention(ctx, s.bucket, s.prefix+name, version)
		if t != nil {
			until = *t
		}
		return err
	})
	return until
}

func (s *s3Store) Extend(ctx context.Context, name string, until time.Time) error {
	versions, _, err := s.history(ctx, name, 1)
	if err == nil && len(versions) == 0 {
		err = ErrNotFound
	}
	if err == nil {
		o := minio.PutObjectRetentionOptions{Mode: new(minio.Compliance), RetainUntilDate: new(until.UTC()), VersionID: versions[0]}
		err = s.do(ctx, 0, func(ctx context.Context) error { return s.client.PutObjectRetention(ctx, s.bucket, s.prefix+name, o) })
		if statusOf(err)/100 == 4 && !s.lockedUntil(ctx, name, versions[0]).Before(until) { // it would have been shortened
			return nil
		}
	}
	return describe(s, "extend the lock of", name, err)
}
