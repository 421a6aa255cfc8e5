package limits

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"ringo/api/errcode"
)

// ErrTooLarge is wrapped by the error for a file that is longer than its limit.
var ErrTooLarge = errcode.Fallback(errcode.Invalid.New("the file is too large", ""))

// ReadFile reads a whole file of up to most bytes. It refuses a longer regular
// file without reading it. From a pipe or a device, it stops reading once the
// limit is exceeded.
func ReadFile(name string, most int64) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var size int64
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
		size = info.Size()
	}
	data, err := ReadAll(f, size, most)
	if errors.Is(err, ErrTooLarge) {
		err = &fs.PathError{Op: "read", Path: name, Err: err}
	}
	return data, err
}

// ReadAll reads r to its end, and fails if r has more than most bytes. size is
// the expected length, or 0 if it is not known.
func ReadAll(r io.Reader, size, most int64) (data []byte, err error) {
	r = io.LimitReader(r, most+1)
	switch {
	case size > most:
		return nil, fmt.Errorf("%w: it has %d bytes, and the limit is %s", ErrTooLarge, size, FormatBytes(most))
	case size > 0:
		b := bytes.NewBuffer(make([]byte, 0, size+bytes.MinRead))
		_, err = b.ReadFrom(r)
		data = b.Bytes()
	default:
		data, err = io.ReadAll(r)
	}
	if int64(len(data)) > most {
		return nil, fmt.Errorf("%w: it has more than the limit of %s", ErrTooLarge, FormatBytes(most))
	}
	return data, err
}

// FormatBytes writes a size in the largest unit that divides it.
func FormatBytes[N int64 | uint64](n N) string {
	units := []string{"bytes", "KiB", "MiB", "GiB", "TiB", "PiB"}
	for len(units) > 1 && n >= KiB && n%KiB == 0 {
		n, units = n/KiB, units[1:]
	}
	return fmt.Sprint(n, " ", units[0])
}
