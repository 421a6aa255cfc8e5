package target

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7"
)

// Get implements Store. It must tell a lost object from an outage, although the server answers both with 500 or
// 503, or breaks the connection. The object is lost, and the error is ErrUnreadable, if the server lists it and
// then fails to read it once more. Until the first object has proved unreadable, Get first retries as it would in
// an outage.
func (s *s3Store) Get(ctx context.Context, name, version string, offset int64, p []byte) (n int, err error) {
	request := func(ctx context.Context) (err error) {
		n, err = s.getRange(ctx, name, version, offset, p)
		return err
	}
	once := func() error {
		limited, cancel := context.WithTimeout(ctx, timeFor(len(p)))
		defer cancel()
		err := s.translate(request(limited))
		if limited.Err() == nil {
			return err
		}
		return context.DeadlineExceeded
	}
	sawUnreadable := s.sawUnreadable.Load()
	if sawUnreadable {
		err = once()
	}
	if !sawUnreadable || err != nil && !maybeLost(err) {
		err = s.do(ctx, len(p), request)
	}
	if maybeLost(err) && s.lists(ctx, name) {
		if err = once(); maybeLost(err) {
			s.sawUnreadable.Store(true)
			err = fmt.Errorf("%w: %w", ErrUnreadable, err)
		}
	}
	if statusOf(err) == http.StatusRequestedRangeNotSatisfiable {
		return 0, nil
	}
	return n, describe(s, "read", name, err)
}

// maybeLost reports whether a read error might mean a lost object. That is any transient error except throttling,
// a 4xx status or an oversized answer.
func maybeLost(err error) bool {
	_, is := errors.AsType[transient](err)
	r, _ := errors.AsType[refusal](err)
	return is && r.code != "SlowDown" && r.status/100 != 4 && !errors.Is(err, errTooLong)
}

// lists reports whether a listing succeeds and contains the object.
func (s *s3Store) lists(ctx context.Context, name string) (has bool) {
	versions, err := s.hasVersions(ctx)
	return err == nil && s.scan(ctx, s.prefix+name, versions, func() string { return "" }, func(e minio.ObjectInfo) error {
		has = has || e.Key == s.prefix+name
		return nil
	}) == nil && has
}

// getRange reads part of an object in a single request, without retries.
func (s *s3Store) getRange(ctx context.Context, name, version string, offset int64, p []byte) (n int, err error) {
	o := minio.GetObjectOptions{VersionID: version}
	if err := o.SetRange(offset, offset+int64(max(len(p), 1))-1); err != nil {
		return 0, err
	}
	body, info, header, err := s.client.GetObject(ctx, s.bucket, s.prefix+name, o)
	if err != nil {
		return 0, err
	}
	defer body.Close()
	if offset > 0 && !strings.HasPrefix(header.Get("Content-Range"), fmt.Sprintf("bytes %d-", offset)) {
		return 0, errors.New("the server has not answered with the range that was asked for")
	}
	if info.Size >= 0 && info.Size < int64(len(p)) {
		return io.ReadFull(body, p[:info.Size])
	}
	for n < len(p) && err == nil { // unlike io.ReadFull, this distinguishes the end of the body from a broken connection
		var more int
		more, err = body.Read(p[n:])
		n += more
	}
	if err == io.EOF {
		return n, nil
	}
	return n, err
}
