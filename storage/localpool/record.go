package localpool

import (
	"bytes"
	"compress/flate"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"ringo/storage/catalog"
	"ringo/storage/clusterpool/slab"
)

const (
	// The catalog lies between 128 KiB and 1 MiB, behind the disk's header.
	catalogOffset = 128 << 10
	catalogSize   = 1<<20 - catalogOffset
	// maxInflated limits the size of a decompressed record, since an adopted disk may hold anything.
	maxInflated = 16 << 20

	recordFormat = 1
	maxIgnored   = 64
)

var errNewer = errors.New("its catalog is of a newer version of Ringo")

// IDOf returns the ID by which ringo.yaml names the pool of a disk. The ID is a digest of the header's secret number,
// because whoever knows that number can forge a header.
func IDOf(h *slab.Header) string { return idOf(h.Cluster) }

func idOf(secret uint64) string {
	sum := sha256.Sum256(binary.LittleEndian.AppendUint64([]byte("ringo local pool "), secret))
	return fmt.Sprintf("%x", sum[:12])
}

// record is what each disk stores: JSON, compressed by deflate. Its maps and slices are replaced, never modified.
type record struct {
	Format  int            `json:"format"`
	Saved   time.Time      `json:"saved"`
	Catalog *catalog.State `json:"catalog"`
	// Stable has a name for each disk that derives from its serial number. A missing disk is listed under this name.
	Stable map[catalog.ID]string `json:"stable,omitempty"`
	// Ignored lists the disks whose own records do not count, because they were removed or an adoption has left them
	// out.
	Ignored []catalog.ID `json:"ignored,omitempty"`
	// Adoptions counts the decisions about Ignored. A record never overrules a record with a higher count.
	Adoptions uint32 `json:"adoptions,omitempty"`
}

// encoder encodes records. It reuses its compressor, which is expensive to allocate.
type encoder struct{ w *flate.Writer }

func (e *encoder) encode(r *record) (text []byte, inflated int, err error) {
	var b bytes.Buffer
	if e.w == nil {
		e.w, _ = flate.NewWriter(nil, flate.BestSpeed) // the level is valid
	}
	e.w.Reset(&b)
	counter := countingWriter{w: e.w}
	err = errors.Join(json.NewEncoder(&counter).Encode(r), e.w.Close())
	return b.Bytes(), counter.n, err
}

type countingWriter struct {
	w io.Writer
	n int
}

func (c *countingWriter) Write(p []byte) (int, error) {
	c.n += len(p)
	return c.w.Write(p)
}

func decode(text []byte) (*record, error) {
	r := &record{}
	err := json.NewDecoder(io.LimitReader(flate.NewReader(bytes.NewReader(text)), maxInflated)).Decode(r)
	switch {
	case r.Format > recordFormat:
		return nil, errNewer
	case err != nil:
		return nil, fmt.Errorf("its catalog cannot be decoded: %w", err)
	case !wellFormed(r.Catalog):
		return nil, errors.New("its catalog is inconsistent")
	}
	return r, nil
}

// wellFormed reports whether a catalog has at most one pool, and no reference to a missing entry.
func wellFormed(s *catalog.State) bool {
	if s == nil || s.Nodes == nil || s.Pools == nil || s.LUNs == nil || s.Volumes == nil || len(s.Pools) > 1 {
		return false
	}
	for name, p := range s.Pools {
		if p == nil || p.Name != name || p.Copies < 1 || !slab.Size(p.Slab).Valid() {
			return false
		}
	}
	for id, l := range s.LUNs {
		if l == nil || l.ID != id || s.Pools[l.Pool] == nil || l.Node != catalog.LocalNode {
			return false
		}
	}
	dangling := func(g catalog.Leg) bool {
		return g.State != catalog.Removed && len(g.Runs) == 0 || slices.ContainsFunc(g.LUNs(), func(id catalog.ID) bool { return s.LUNs[id] == nil })
	}
	for id, v := range s.Volumes {
		if v == nil || v.ID != id || s.Pools[v.Pool] == nil || slices.ContainsFunc(v.Legs, dangling) {
			return false
		}
	}
	return true
}

// pool returns the record's only pool; nil if that is deleted.
func (r *record) pool() *catalog.Pool {
	for _, p := range r.Catalog.Pools {
		return p
	}
	return nil
}

// disks lists the pool's disks by name, except for disks that are still being added.
func (r *record) disks() []*catalog.LUN {
	p := r.pool()
	if p == nil {
		return nil
	}
	return slices.DeleteFunc(r.Catalog.LUNsOf(p.Name), func(l *catalog.LUN) bool { return l.Adder != "" })
}

func (r *record) ignore(id catalog.ID) {
	if !slices.Contains(r.Ignored, id) {
		r.Ignored = append(slices.Clone(r.Ignored[max(len(r.Ignored)-maxIgnored+1, 0):]), id)
	}
}

// heed takes a disk off the Ignored list, so that its own record counts again.
func (r *record) heed(id catalog.ID) {
	if i := slices.Index(r.Ignored, id); i >= 0 {
		r.Ignored, r.Adoptions = slices.Delete(slices.Clone(r.Ignored), i, i+1), r.Adoptions+1
	}
}

// nameDisks gives the present disks the names that they have in the machine now. With all, every other disk counts as
// missing. Otherwise only a disk whose name is taken does. A missing disk gets its stable name, or else missing1,
// missing2 and so on.
func (r *record) nameDisks(present map[catalog.ID]Disk, all bool) {
	names, taken, stable := map[catalog.ID]string{}, map[string]bool{}, map[catalog.ID]string{}
	for id, d := range present {
		names[id], taken[d.Name], stable[id] = d.Name, true, d.Stable
	}
	var missing []catalog.ID
	for _, id := range slices.Sorted(maps.Keys(r.Catalog.LUNs)) {
		if names[id] != "" {
			continue
		}
		name := r.Catalog.LUNs[id].Name
		stable[id] = r.Stable[id]
		if all || taken[name] {
			missing = append(missing, id)
		} else {
			taken[name] = true
		}
	}
	for _, id := range missing {
		name := stable[id]
		for n := 1; name == "" || taken[name]; n++ {
			name = fmt.Sprintf("missing%d", n)
		}
		names[id], taken[name] = name, true
	}
	maps.DeleteFunc(names, func(id catalog.ID, _ string) bool { return r.Catalog.LUNs[id] == nil })
	r.Catalog.RenameDisks(names)
	r.Stable = stable
}
