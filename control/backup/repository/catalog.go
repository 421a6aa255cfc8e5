package repository

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"ringo/control/backup"
	"ringo/control/backup/target"
	"ringo/internal/lazyregexp"
)

// The suffixes of the objects in a VM's directory of backups.
const (
	manifestSuffix  = ".manifest"
	committedSuffix = ".committed"
	partialSuffix   = ".partial"
	condemnedSuffix = ".condemned"
	keptSuffix      = ".kept"
	linkSuffix      = ".link"
	heldSuffix      = ".held"
	// damagedSuffix marks a backup that cannot be restored, and a pack that has failed a verification.
	damagedSuffix = ".damaged"
)

const (
	timeFormat = "20060102T150405Z"
	partialID  = "partial"
	// maxDocument bounds a manifest, and a list of condemned packs.
	maxDocument = 16 << 20
	// maxDocuments limits the objects in one VM's directory, and maxCatalog the objects of all VMs. They leave
	// room for old checkpoints that a bucket's default retention has preserved.
	maxDocuments = 2 * target.MaxDirectory
	maxCatalog   = 1 << 18
	// maxBackups keeps a VM's directory small enough for any store. A backup has up to four objects there; the
	// remaining entries are for checkpoints and prunes.
	maxBackups = (target.MaxDirectory - 768) / 4
)

var documentName = lazyregexp.New(`^(\d{8}T\d{6}Z-[0-9a-f]{8}\.(manifest|committed|kept|damaged)|[0-9a-f]{32}-[0-9a-f]{8}\.partial|[0-9a-f]{32}\.condemned)(\.\w{8}\.tmp)?$`)

var linkName = lazyregexp.New(`^[a-z2-7]{26,127}\.link(\.\w{8}\.tmp)?$`)

var holdPattern = lazyregexp.New(`^\d{8}T\d{6}Z-[0-9a-f]{8}\.[0-9a-f]{16}-\d{8}T\d{6}Z\.held(\.\w{8}\.tmp)?$`)

func isDocument(name string) bool {
	return documentName.MatchString(name) || linkName.MatchString(name) || notesName.MatchString(name) || holdPattern.MatchString(name)
}

// namespace is the part of a repository that belongs to one name.
type namespace struct {
	*Repository
	name           string
	backups, packs string // directories
}

func (r *Repository) namespace(name string) (*namespace, error) {
	hidden := r.key.hideName(name)
	return &namespace{r, name, backupsDir + "/" + hidden, packsDir + "/" + hidden}, backup.CheckName(name)
}

// documents are the sizes of the objects in a VM's directory of backups, by their last names.
type documents map[string]int64

// with returns the sorted names that have a suffix.
func (d documents) with(suffix string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(d)), func(name string) bool { return !strings.HasSuffix(name, suffix) })
}

func (d documents) has(name string) bool {
	_, ok := d[name]
	return ok
}

// committed returns the manifests of complete backups, the oldest first.
func (d documents) committed() []string {
	return slices.DeleteFunc(d.with(manifestSuffix), func(name string) bool { return !d.has(markerOf(name)) })
}

// lost returns the names of missing manifests whose backups are marked as kept. Any other backup without a
// manifest counts as deleted.
func (d documents) lost() (manifests []string) {
	for _, mark := range d.with(keptSuffix) {
		if manifest := sibling(mark, manifestSuffix); !d.has(manifest) {
			manifests = append(manifests, manifest)
		}
	}
	return manifests
}

// sibling returns the name of another object of the same backup.
func sibling(document, suffix string) string {
	return strings.TrimSuffix(document, path.Ext(document)) + suffix
}

func markerOf(manifest string) string { return sibling(manifest, committedSuffix) }

// runTag returns the prefix of a run's ID with which the name of its manifest
// ends.
func runTag(run runID) string { return hex.EncodeToString(run[:4]) }

func tagOf(manifest string) string {
	return strings.TrimSuffix(manifest[len(timeFormat)+1:], manifestSuffix)
}

// checkpoints sorts the checkpoints into live and stale ones. The last checkpoint of each uncommitted run is live.
// All others are stale: they remain because a deletion failed, or because of a bucket's default retention. Within
// a run, stale checkpoints are listed oldest first.
func (d documents) checkpoints() (live []string, stale [][]string) {
	runs := map[string][]string{} // by runTag
	for _, name := range d.with(partialSuffix) {
		tag := runTag(parseRun(name))
		runs[tag] = append(runs[tag], name)
	}
	var complete []string
	for _, name := range d.committed() {
		tag := tagOf(name)
		complete = append(complete, runs[tag]...)
		delete(runs, tag)
	}
	for _, tag := range slices.Sorted(maps.Keys(runs)) {
		last := len(runs[tag]) - 1
		live, stale = append(live, runs[tag][last]), append(stale, runs[tag][:last])
	}
	return live, append(stale, complete)
}

func (n *namespace) documents(ctx context.Context) (documents, error) {
	d := documents{}
	return d, n.store.List(ctx, n.backups, func(o target.Object) error {
		if name := strings.TrimPrefix(o.Name, n.backups+"/"); isDocument(name) {
			d[name] = o.Size
		}
		if len(d) > maxDocuments {
			return fmt.Errorf("%s has more than %d objects that describe backups", n.name, maxDocuments)
		}
		return nil
	})
}

func (n *namespace) readDocument(ctx context.Context, name string, size int64) (text []byte, err error) {
	object := n.backups + "/" + name
	if size < 0 || size > maxDocument {
		return nil, forged(object)
	}
	err = n.read(ctx, object, 0, make([]byte, size), func(sealed []byte) error {
		var ok bool
		if text, ok = n.key.open(object, sealed); !ok {
			return forged(object)
		}
		return nil
	})
	return text, err
}

func (n *namespace) putDocument(ctx context.Context, name string, text []byte, lock time.Time) error {
	object := n.backups + "/" + name
	sealed := n.key.seal(object, text)
	if len(sealed) > maxDocument {
		return fmt.Errorf("the manifest has %d bytes, and the limit is %d", len(sealed), maxDocument)
	}
	return n.store.Put(ctx, object, sealed, target.PutOptions{LockUntil: lock})
}

// drop deletes an object, and ignores a refusal because of an object lock. Use it only for objects that are
// harmless if they remain.
func (r *Repository) drop(ctx context.Context, object string) error {
	if err := r.store.Delete(ctx, object); !errors.Is(err, target.ErrLocked) {
		return err
	}
	return nil
}

func (n *namespace) dropDocument(ctx context.Context, name string) error {
	return n.drop(ctx, n.backups+"/"+name)
}

// idOf returns the ID of the backup in a manifest, a partial one or a hold.
func (n *namespace) idOf(document string) string {
	if strings.HasSuffix(document, heldSuffix) {
		document = parseHold(document).manifest
	}
	if strings.HasSuffix(document, partialSuffix) {
		return n.name + "/" + partialID
	}
	return n.name + "/" + strings.TrimSuffix(document, manifestSuffix)
}

// manifestOf returns the name of the manifest of the complete backup with an ID.
func manifestOf(id string) string { return path.Base(id) + manifestSuffix }

func (n *namespace) manifest(ctx context.Context, d documents, name string) (*backup.Backup, error) {
	text, err := n.readDocument(ctx, name, d[name])
	if err != nil {
		return nil, err
	}
	return backup.Decode(n.idOf(name), text)
}

// partials reads the partial backups that can be read, by their documents.
func (n *namespace) partials(ctx context.Context, d documents) (map[string]*backup.Backup, error) {
	all := map[string]*backup.Backup{}
	live, _ := d.checkpoints()
	for _, name := range live {
		if b, err := n.manifest(ctx, d, name); err == nil && b.VM != nil {
			all[name] = b
		} else if err != nil && !errors.Is(err, backup.ErrDamaged) {
			return nil, err
		}
	}
	return all, nil
}

// latest returns the furthest checkpoint of the newest partial backup, or nil if there is none.
func latest(partials map[string]*backup.Backup) *backup.Backup {
	if len(partials) == 0 {
		return nil
	}
	done := func(b *backup.Backup) (n uint64) {
		for _, d := range b.Disks() {
			n += d.Done
		}
		return n
	}
	return slices.MaxFunc(slices.Collect(maps.Values(partials)), func(a, b *backup.Backup) int {
		return cmp.Or(a.Made.Compare(b.Made), cmp.Compare(done(a), done(b)))
	})
}

// Summary is what a listing tells about the backups of a name.
type Summary struct {
	Name    string
	Backups int       // complete ones
	Damaged int       // how many of them are marked as damaged
	Newest  string    // the ID of the newest backup; "" if there is none
	Made    time.Time // when the newest was made, to the second
	Renamed []string  // later names of the VMs whose backups are filed here
}

// Catalog summarizes each name, in sorted order, from one listing. It reads no manifest, so only the
// names are authenticated.
func (r *Repository) Catalog(ctx context.Context) (all []Summary, err error) {
	dirs, count := map[string]documents{}, 0
	err = r.store.List(ctx, backupsDir, func(o target.Object) error {
		hidden, name, _ := strings.Cut(strings.TrimPrefix(o.Name, backupsDir+"/"), "/")
		if !isDocument(name) || dirs[hidden] == nil && r.key.revealName(hidden) == "" {
			return nil
		}
		if dirs[hidden] == nil {
			dirs[strings.Clone(hidden)] = documents{}
		}
		count++
		if count > maxCatalog {
			return fmt.Errorf("more than %d objects describe backups", maxCatalog)
		}
		dirs[hidden][strings.Clone(name)] = o.Size
		return nil
	})
	if err != nil {
		return nil, err
	}
	renamed := map[string][]string{}
	for hidden, d := range dirs {
		for _, home := range r.linked(d) {
			renamed[home] = append(renamed[home], r.key.revealName(hidden))
		}
	}
	for hidden, d := range dirs {
		if len(d) == len(d.with(linkSuffix)) {
			continue
		}
		committed := d.committed()
		s := Summary{Name: r.key.revealName(hidden), Backups: len(committed)}
		s.Renamed = slices.Sorted(slices.Values(renamed[s.Name]))
		for _, name := range committed {
			if d.has(sibling(name, damagedSuffix)) {
				s.Damaged++
			}
		}
		if s.Backups > 0 {
			last := committed[s.Backups-1]
			s.Newest = path.Join(s.Name, strings.TrimSuffix(last, manifestSuffix))
			s.Made, _ = time.Parse(timeFormat, last[:len(timeFormat)]) // else it stays zero
		}
		all = append(all, s)
	}
	slices.SortFunc(all, func(a, b Summary) int { return cmp.Compare(a.Name, b.Name) })
	return all, nil
}

// Names returns the names of the Catalog.
func (r *Repository) Names(ctx context.Context) (names []string, err error) {
	all, err := r.Catalog(ctx)
	for _, s := range all {
		names = append(names, s.Name)
	}
	return names, err
}

// each calls f with the namespace and the documents of each name. Without names it covers the whole repository.
func (r *Repository) each(ctx context.Context, names []string, f func(*namespace, documents) error) (err error) {
	if len(names) == 0 {
		if names, err = r.Names(ctx); err != nil {
			return err
		}
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		n, err := r.namespace(name)
		if err != nil {
			return err
		}
		d, err := n.documents(ctx)
		if err == nil {
			err = f(n, d)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// List returns the complete backups of the given names, or of all names. They are sorted by name, and then oldest
// first. List costs one listing per name, and one read per backup. It omits the NVRAM and the texts of settings;
// Find returns these too.
func (r *Repository) List(ctx context.Context, names ...string) (all []*backup.Backup, bad []backup.Unreadable, err error) {
	err = r.each(ctx, names, func(n *namespace, d documents) error {
		good, unreadable, err := n.list(ctx, d)
		all, bad = append(all, good...), append(bad, unreadable...)
		return err
	})
	return all, bad, err
}

// Partials returns the newest partial backup of each name, unless a complete backup supersedes it. Without names
// it covers the whole repository. The IDs have the form NAME/partial.
func (r *Repository) Partials(ctx context.Context, names ...string) (all []*backup.Backup, err error) {
	err = r.each(ctx, names, func(n *namespace, d documents) error {
		partials, err := n.partials(ctx, d)
		b := latest(partials)
		if b == nil {
			return err
		}
		newest, err := n.newestOf(ctx, d, func(x *backup.Backup) bool { return x.Origin == b.Origin && b.Subject().Owns(x) })
		if err == nil && !newest.Supersedes(b) {
			all = append(all, b)
		}
		return err
	})
	return all, err
}

// Find returns a backup by its ID, or the newest backup of a VM if id is only a name.
func (r *Repository) Find(ctx context.Context, id string) (b *backup.Backup, err error) {
	name, rest, exact := strings.Cut(id, "/")
	if !exact {
		all, bad, err := r.ListLinked(ctx, name)
		if err == nil {
			b, err = backup.Pick(name, all, bad, r.store.String())
		}
		if err != nil {
			return nil, err
		}
		return r.Find(ctx, b.ID)
	}
	err = r.each(ctx, []string{name}, func(n *namespace, d documents) error {
		maps.DeleteFunc(d, func(document string, _ int64) bool { return !strings.HasPrefix(document, rest+".") })
		all, bad, err := n.list(ctx, d)
		if err != nil {
			return err
		}
		listed, err := backup.Pick(id, all, bad, r.store.String())
		if err != nil {
			return err
		}
		if b, err = n.manifest(ctx, d, manifestOf(id)); err == nil {
			b.Kept, b.Damage = listed.Kept, listed.Damage
			b.Notes = listed.Notes
		}
		return err
	})
	return b, err
}
