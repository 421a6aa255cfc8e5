package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
)

// Check fails if a chunk of a backup is missing. It reads only the indexes.
func (f *Folder) Check(ctx context.Context, b *Backup) error { return f.check(ctx, b, map[Sum]bool{}) }

// check verifies that all chunks of a backup exist. It skips the pages in whole, and adds each page that passes.
func (f *Folder) check(ctx context.Context, b *Backup, whole map[Sum]bool) error {
	for _, d := range b.Disks() {
		for _, page := range d.Index {
			if whole[page] {
				continue
			}
			err := f.chunks.walk([]Sum{page}, func(s Sum, _ int) (bool, error) { return true, cmp.Or(ctx.Err(), f.chunks.check(s)) })
			if err != nil {
				return fmt.Errorf("backup %s: disk %d: %w", b.ID, d.Number, err)
			}
			whole[page] = true
		}
	}
	return nil
}

// Verifier reads backups whole, and each of their chunks once.
type Verifier struct {
	chunks  *chunks
	results map[Sum]error
	// Read counts the bytes of the chunks that were read.
	Read uint64
}

// Verifier makes one.
func (f *Folder) Verifier() *Verifier { return &Verifier{chunks: f.chunks, results: map[Sum]error{}} }

// Verify compares all chunks of a backup with their checksums. It goes on after a bad one, and reports the first.
func (v *Verifier) Verify(ctx context.Context, b *Backup) (all error) {
	for _, d := range b.Disks() {
		var first error
		bad := 0
		err := v.chunks.walk(d.Index, func(s Sum, size int) (bool, error) {
			err := v.read(s, size)
			if err != nil {
				first, bad = cmp.Or(first, err), bad+1
			}
			return err == nil, ctx.Err()
		})
		if err != nil {
			return err
		}
		if bad > 1 {
			first = fmt.Errorf("%w, and %d more chunks are bad", first, bad-1)
		}
		if bad > 0 {
			all = errors.Join(all, fmt.Errorf("disk %d: %w", d.Number, first))
		}
	}
	return all
}

// verifyChanges reads the chunks that a backup has and an older one lacks, until one is bad.
func (v *Verifier) verifyChanges(ctx context.Context, old, b *Backup) error {
	pages, kept, shared := b.pages(), map[Sum]bool{}, map[Sum]bool{}
	for _, s := range pages {
		kept[s] = true
	}
	// After an error more is read, which does no harm.
	_ = v.chunks.walk(old.pages(), func(s Sum, size int) (bool, error) {
		shared[s] = true
		return size != pageSize || !kept[s], ctx.Err()
	})
	return v.chunks.walk(pages, func(s Sum, size int) (bool, error) {
		if shared[s] {
			return false, nil
		}
		return true, cmp.Or(ctx.Err(), v.read(s, size))
	})
}

// read compares a chunk with its checksum, once.
func (v *Verifier) read(s Sum, size int) error {
	err, known := v.results[s]
	if !known {
		_, err = v.chunks.get(s, size)
		v.results[s], v.Read = err, v.Read+uint64(size)
	}
	return err
}

// pages returns the index pages of all disks.
func (b *Backup) pages() (all []Sum) {
	for _, d := range b.Disks() {
		all = append(all, d.Index...)
	}
	return all
}
