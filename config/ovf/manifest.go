package ovf

import (
	"context"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"path"
	"strings"

	"ringo/api/errcode"
	"ringo/internal/lazyregexp"
	"ringo/internal/limits"
	"ringo/storage/diskimage"
)

// ErrChecksum says that a file is not what the manifest describes.
var ErrChecksum = errcode.Invalid.New("the checksum differs from the manifest's", "")

var (
	manifestLine = lazyregexp.New(`^(\w+) ?\((.+)\) ?= ?([0-9A-Fa-f]+)$`)
	algorithms   = map[string]func() hash.Hash{"SHA1": sha1.New, "SHA256": sha256.New, "SHA512": sha512.New}
)

// checksum is a line of the manifest.
type checksum struct {
	algorithm string
	sum       string
}

// Verify compares the files that were opened with the manifest, and notes what that does not cover.
func (a *Appliance) Verify(ctx context.Context, progress func(done, total uint64)) error {
	return a.verify(ctx, progress, func(string) bool { return true })
}

// VerifyDescriptor checks only the descriptor against the manifest. The caller must check the other files itself,
// by their Checksum.
func (a *Appliance) VerifyDescriptor() error {
	return a.verify(context.Background(), func(uint64, uint64) {}, func(name string) bool { return name == a.descriptor })
}

// Checksum returns what the manifest says of a file, as in sha256:HEX, or "".
func (a *Appliance) Checksum(name string) string {
	sums, _ := a.checksums() // Verify reports the error
	if sum, ok := sums[name]; ok {
		return strings.ToLower(sum.algorithm + ":" + sum.sum)
	}
	return ""
}

func (a *Appliance) verify(ctx context.Context, progress func(done, total uint64), reads func(name string) bool) error {
	sums, err := a.checksums()
	if errors.Is(err, fs.ErrNotExist) {
		a.note("there is no manifest, so no checksum was checked")
		return nil
	}
	if err != nil {
		return err
	}
	edited := false
	m := meter{ctx: ctx, progress: progress}
	for _, f := range a.opened {
		m.total += f.Size()
	}
	buf := make([]byte, 1<<20)
	for _, name := range a.used {
		sum, ok := sums[name]
		if !ok {
			a.note("the manifest has no checksum for %.80q", name)
			m.total -= a.opened[name].Size()
			continue
		}
		if !reads(name) {
			continue
		}
		h := algorithms[sum.algorithm]()
		if _, err := io.CopyBuffer(io.MultiWriter(h, &m), a.opened[name].Reader(), buf); err != nil {
			return err
		}
		switch {
		case strings.EqualFold(hex.EncodeToString(h.Sum(nil)), sum.sum):
		case name == a.descriptor:
			edited = true
		default:
			return fmt.Errorf("%.80q: %w; download or copy the appliance again", name, ErrChecksum)
		}
	}
	if edited {
		return fmt.Errorf("%.80q: %w; if you have edited the descriptor, correct or remove its line in %.80q", a.descriptor, ErrChecksum, a.manifest())
	}
	return nil
}

func (a *Appliance) manifest() string {
	return strings.TrimSuffix(a.descriptor, path.Ext(a.descriptor)) + ".mf"
}

func (a *Appliance) readChecksums() (map[string]checksum, error) {
	f, err := a.open(a.manifest())
	if err != nil {
		return nil, err
	}
	sums, err := readManifest(f, a.decode)
	if err != nil {
		return nil, fmt.Errorf("manifest %.80q: %w", a.manifest(), err)
	}
	return sums, nil
}

// hasChecksum reports whether Verify will check a file.
func (a *Appliance) hasChecksum(name string) bool {
	sums, _ := a.checksums() // Verify reports the error
	_, ok := sums[path.Clean(name)]
	return ok
}

// readManifest returns the first checksum of each file.
func readManifest(f diskimage.File, decode Decoder) (map[string]checksum, error) {
	text, err := limits.ReadAll(f.Reader(), int64(f.Size()), limits.OVFManifest)
	if err != nil {
		return nil, err
	}
	if converted, err := decode(text); err == nil { // if decoding fails, the raw names may still match the files
		text = converted
	}
	all, lines := map[string]checksum{}, 0
	for line := range strings.Lines(string(text)) {
		if line = strings.Trim(line, " \t\r\n\x00"); line == "" {
			continue
		}
		lines++
		if lines > limits.OVFChecksums {
			return nil, fmt.Errorf("it has more than %d checksums", limits.OVFChecksums)
		}
		m := manifestLine.FindStringSubmatch(strings.Replace(line, "SHA2-", "SHA", 1)) // as OpenSSL 3 prints it
		if m == nil || algorithms[strings.ToUpper(m[1])] == nil {
			return nil, fmt.Errorf("found %.80q, expected SHA1, SHA256 or SHA512(FILE)= CHECKSUM", line)
		}
		if name := path.Clean(m[2]); all[name].sum == "" {
			all[name] = checksum{strings.ToUpper(m[1]), m[3]}
		}
	}
	return all, nil
}

// meter reports the bytes that are written to it, and fails when ctx ends.
type meter struct {
	ctx         context.Context
	progress    func(done, total uint64)
	done, total uint64
}

func (m *meter) Write(p []byte) (int, error) {
	m.done += uint64(len(p))
	m.progress(m.done, m.total)
	return len(p), m.ctx.Err()
}
