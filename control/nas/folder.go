package nas

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"

	"ringo/api/v1"
	"ringo/control/fault"
	"ringo/internal/lazyregexp"
	"ringo/internal/limits"
	"ringo/node/storage/shares"
	"ringo/storage/share"
)

// maxListed is the maximum number of entries in a folder listing.
const maxListed = 1000

// Folder lists a folder of a share.
func (m *Manager) Folder(ctx context.Context, name, folder string) (v1.ShareFolder, error) {
	if folder = cmp.Or(strings.Trim(folder, "/"), "."); !fs.ValidPath(folder) {
		return v1.ShareFolder{}, fault.Field("folder", "found %s, expected a path within the share, such as template/iso", limits.Quote(folder))
	}
	f, err := m.Shares.Open(name, "")
	if err != nil {
		return v1.ShareFolder{}, err
	}
	defer f.Close()
	ctx, cancel := context.WithTimeout(ctx, shares.ProbeTime)
	defer cancel()
	found, err := f.ReadDir(ctx, folder, maxListed)
	x := v1.ShareFolder{Entries: []v1.ShareEntry{}, Partial: errors.Is(err, share.ErrTooMany)}
	if err != nil && !x.Partial {
		return x, Explain("share "+name, err)
	}
	for _, i := range found {
		x.Entries = append(x.Entries, entryOf(i))
	}
	rank := map[string]int{v1.EntryFolder: -1}
	slices.SortFunc(x.Entries, func(a, b v1.ShareEntry) int { return cmp.Or(rank[a.Kind]-rank[b.Kind], cmp.Compare(a.Name, b.Name)) })
	return x, nil
}

// imageName matches the names of disk images that a fetch can turn into a volume. ISOs are matched separately.
var imageName = lazyregexp.New(`(?i)\.(qcow2|img|raw|vmdk|vhdx?|vdi)(\.(gz|xz|zst|bz2))?$`)

func entryOf(i share.Info) v1.ShareEntry {
	e := v1.ShareEntry{Name: limits.Cut(i.Name, limits.ProblemText), Kind: v1.EntryFile, Size: uint64(max(i.Size, 0))}
	if year := i.Modified.UTC().Year(); year > 0 && year <= 9999 { // JSON cannot encode other years
		e.Modified = i.Modified.UTC()
	}
	switch {
	case i.Dir:
		e.Kind, e.Size = v1.EntryFolder, 0
	case !i.Regular:
		e.Kind = v1.EntryOther
	case strings.HasSuffix(strings.ToLower(i.Name), ".iso"):
		e.Kind = v1.EntryISO
	case imageName.MatchString(i.Name):
		e.Kind = v1.EntryImage
	}
	return e
}
