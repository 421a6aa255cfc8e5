package backup

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"ringo/api/v1"
	"ringo/internal/lazyregexp"
	"ringo/internal/limits"
)

// SettingsName replaces the VM's name in backups of the configuration.
const SettingsName = "_settings"

const (
	manifestSuffix = ".json"
	// partialFile is the manifest of a backup that is not complete.
	partialFile = "partial"
	timeFormat  = "20060102T150405Z"
	maxDiskSize = 1 << 56
)

// Backup is a manifest.
type Backup struct {
	ID     string    `json:"-"`      // NAME/TIME, as its file is called
	Name   string    `json:"name"`   // under which it is filed; see VMName
	Origin string    `json:"origin"` // the cluster, or the node
	Made   time.Time `json:"made"`
	// Job is the label of a Series if a node's job has made the backup.
	Job string `json:"job,omitempty"`
	// Notes are the user's. The manifest has the ones with which the backup was made; a later change is stored beside it.
	Notes string `json:"notes,omitempty"`
	// LockedUntil is when the object locks of a backup in format 2 end.
	LockedUntil time.Time `json:"locked-until,omitzero"`
	// HeldFor is only in the copy of a manifest that is a hold. It tells people who reads the backup.
	HeldFor string `json:"held-for,omitempty"`
	// Kept means that no prune removes the backup. Damage says why it cannot be restored, if that is known. Both
	// are stored beside the manifest.
	Kept   bool   `json:"-"`
	Damage string `json:"-"`

	VM       *VM       `json:"vm,omitempty"`
	Settings *Settings `json:"settings,omitempty"`
}

// VM is the description of a VM in a backup.
type VM struct {
	v1.VMIdentity
	// Name is the VM's name, if the backup is filed under a former one.
	Name string `json:"name,omitempty"`

	Definition string         `json:"definition"`
	UUID       string         `json:"uuid"`
	MACs       []string       `json:"macs,omitempty"`
	Firewall   []string       `json:"firewall,omitempty"` // the firewall groups that applied to the VM through its tags
	NVRAM      []byte         `json:"nvram,omitempty"`
	Protection *v1.Protect    `json:"protection,omitempty"`
	Omitted    []string       `json:"omitted,omitempty"`
	Snapshot   v1.SnapshotRef `json:"snapshot,omitzero"`
	Base       v1.SnapshotRef `json:"base,omitzero"` // the snapshot that the changes were counted from
	Disks      []Disk         `json:"disks"`
}

// Disk is a disk of a VM.
type Disk struct {
	Number      int    `json:"number"`
	Source      string `json:"source"`
	Size        uint64 `json:"size"`
	Sector      uint32 `json:"sector"`
	Incremental bool   `json:"incremental,omitempty"`
	Done        uint64 `json:"done"`     // less than Size only in a partial backup; the index has the base's chunks from there on
	Received    uint64 `json:"received"` // bytes of data from the node
	Stored      uint64 `json:"stored"`   // bytes of new chunks
	Index       []Sum  `json:"index"`    // the pages
}

// Settings is the configuration of a node or a cluster.
type Settings struct {
	Nodes   map[string]string        `json:"nodes"` // the ringo.yaml of each
	Cluster *v1.ClusterConfiguration `json:"cluster,omitempty"`
	Pools   []Pool                   `json:"pools,omitempty"`
	Shared  string                   `json:"shared,omitempty"` // the networks, SANs and pools that the cluster defines
	Users   json.RawMessage          `json:"users,omitempty"`  // a keys.Saved
	Omitted []string                 `json:"omitted,omitempty"`
}

// Pool is a cluster pool.
type Pool struct {
	Name   string   `json:"name"`
	LUNs   []string `json:"luns"`
	Copies int      `json:"copies"`
	// Releases before 0.4 have neither encryption nor checksums.
	Encrypted bool                 `json:"encrypted,omitempty"`
	Integrity v1.IntegritySettings `json:"integrity,omitzero"`
}

// ClusterPools returns the cluster pools among a node's pools.
func ClusterPools(all []v1.Pool) (pools []Pool) {
	for _, p := range all {
		if !p.Cluster {
			continue
		}
		pool := Pool{Name: p.Name, LUNs: strings.Split(p.Device, ","), Copies: p.Copies, Encrypted: p.Encrypted}
		if i := p.Integrity; i != nil {
			pool.Integrity = v1.IntegritySettings{Checksums: &i.Checksums, ScrubDays: &i.ScrubDays}
		}
		pools = append(pools, pool)
	}
	return pools
}

// IsAhead reports whether a backup's time lies in the future, so that it says nothing about its age. Some clock
// is or was wrong then.
func IsAhead(made time.Time) bool { return time.Until(made) > time.Minute }

// Supersedes reports whether the complete backup b makes a partial backup of the same VM obsolete. b may be nil.
func (b *Backup) Supersedes(partial *Backup) bool {
	return b != nil && (b.VM.Snapshot == partial.VM.Snapshot && b.VM.Snapshot.Name != "" || !b.Made.Before(partial.Made) && !IsAhead(b.Made))
}

// Disks returns the VM's disks; none for a backup of settings.
func (b *Backup) Disks() []Disk {
	if b.VM == nil {
		return nil
	}
	return b.VM.Disks
}

// DiskOf returns the disk with a source, or nil.
func (b *Backup) DiskOf(source string) *Disk {
	if i := slices.IndexFunc(b.Disks(), func(d Disk) bool { return d.Source == source }); i >= 0 {
		return &b.VM.Disks[i]
	}
	return nil
}

// New describes an exported VM, without its disks and its snapshot.
func New(x *v1.Export) *Backup {
	b := &Backup{Name: x.Definition.Name, Origin: x.Origin, Made: x.Made.UTC(), VM: &VM{
		Definition: x.Text, UUID: x.Definition.UUID, NVRAM: x.NVRAM, Protection: x.Protection, Omitted: x.Omitted, Firewall: x.Firewall,
	}}
	b.VM.VMIdentity = x.Identity
	for _, nic := range x.Definition.NICs {
		b.VM.MACs = append(b.VM.MACs, nic.MAC)
	}
	return b
}

// NewDisk describes a disk that is not copied yet. With a base it begins with that one's content.
func NewDisk(d v1.ExportDisk, base *Disk) (Disk, error) {
	if d.Size > maxDiskSize {
		return Disk{}, fmt.Errorf("disk %d has %d bytes, which is too large", d.Number, d.Size)
	}
	n := Disk{Number: d.Number, Source: d.Source, Size: d.Size, Sector: d.Sector, Incremental: base != nil, Index: make([]Sum, pages(d.Size))}
	if base != nil {
		copy(n.Index, base.Index)
	}
	return n, nil
}

func pages(size uint64) int { return int((size + pageSpan - 1) / pageSpan) }

var nameText = lazyregexp.New(`^\w[\w.-]*$`)

// CheckName fails for what cannot be the name of a backup.
func CheckName(name string) error {
	if !nameText.MatchString(name) {
		return fmt.Errorf("%s is not the name of a VM", limits.Quote(name))
	}
	return nil
}

// dirOf is the directory with the backups of a name.
func dirOf(name string) (string, error) { return path.Join(backupsDir, name), CheckName(name) }

// envelope is the content of a manifest file. SHA256 covers the bytes of Backup exactly as they appear in the
// file.
type envelope struct {
	Version int             `json:"version"`
	SHA256  Sum             `json:"sha256"`
	Backup  json.RawMessage `json:"backup"`
}

func (b *Backup) encode() ([]byte, error) {
	text, err := json.MarshalIndent(b, "", "  ")
	text = fmt.Appendf(nil, "{\"version\": %d, \"sha256\": \"%x\", \"backup\": %s}\n", Version, sha256.Sum256(text), text)
	return text, cmp.Or(err, checkManifestLimits(text)) // never write what Parse would refuse
}

func (f *Folder) read(name string) (*Backup, error) {
	text, err := f.files.Read(name)
	if err != nil {
		return nil, err
	}
	return Parse(name, text)
}

// Parse reads the manifest that has a name in its folder.
func Parse(name string, text []byte) (*Backup, error) {
	if err := checkManifestLimits(text); err != nil {
		return nil, fmt.Errorf("%w: %s: %w", ErrDamaged, name, err)
	}
	var e envelope
	b := new(Backup)
	switch err := json.Unmarshal(text, &e); {
	case e.Version > Version:
		return nil, fmt.Errorf("%s has format %d, and this version of Ringo knows %d; take a newer one", name, e.Version, Version)
	case err != nil || sha256.Sum256(e.Backup) != e.SHA256:
		return nil, fmt.Errorf("%w: %s has another checksum", ErrDamaged, name)
	case !b.decode(idOf(name), e.Backup):
		return nil, fmt.Errorf("%w: %s is not a manifest", ErrDamaged, name)
	}
	return b, nil
}

// Decode reads the JSON object of the backup with an ID, as format 2 stores it.
func Decode(id string, object []byte) (*Backup, error) {
	b := new(Backup)
	if checkManifestLimits(object) != nil || !b.decode(id, object) {
		return nil, fmt.Errorf("%w: %s is not a manifest", ErrDamaged, id)
	}
	return b, nil
}

// Encode is the reverse.
func (b *Backup) Encode() ([]byte, error) {
	text, err := json.Marshal(b)
	return text, cmp.Or(err, checkManifestLimits(text))
}

func (b *Backup) decode(id string, object []byte) (valid bool) {
	b.ID = id
	if json.Unmarshal(object, b) != nil || (b.VM == nil) == (b.Settings == nil) {
		return false
	}
	b.Notes = StoredNotes(b.Notes)
	slices.SortStableFunc(b.Disks(), func(x, y Disk) int { return cmp.Compare(x.Number, y.Number) })
	return !slices.ContainsFunc(b.Disks(), func(d Disk) bool {
		return d.Size > maxDiskSize || len(d.Index) != pages(d.Size) || d.Done != d.Size && (!b.IsPartial() || d.Done > d.Size || d.Done%chunkSize != 0)
	})
}

func idOf(file string) string {
	return strings.TrimSuffix(strings.TrimPrefix(file, backupsDir+"/"), manifestSuffix)
}

func fileOf(id string) string {
	if path.Base(id) == partialFile {
		return path.Join(backupsDir, id)
	}
	return path.Join(backupsDir, id) + manifestSuffix
}

// IsPartial reports whether a backup was interrupted, or is being made.
func (b *Backup) IsPartial() bool { return path.Base(b.ID) == partialFile }

// IsOf reports whether a backup was made under a name. The directory alone does not tell: on a file system that
// ignores case, web and Web share one. A backup whose directory the user has renamed also belongs to the new name.
func (b *Backup) IsOf(name string) bool {
	return b.VMName() == name || path.Dir(b.ID) == name && !strings.EqualFold(b.Name, name)
}

// write stores a manifest, after all that it names.
func (f *Folder) write(name string, b *Backup) error {
	text, err := b.encode()
	if err == nil {
		err = f.chunks.sync()
	}
	if err == nil {
		err = f.files.MakeDir(path.Dir(name))
	}
	if err == nil {
		err = replace(f.files, name, text)
	}
	for _, dir := range []string{path.Dir(name), backupsDir, "."} {
		if err == nil {
			err = f.files.SyncDir(dir)
		}
	}
	return err
}

// Commit adds a complete backup, and sets its ID. The caller holds the Lock of its name.
func (f *Folder) Commit(b *Backup) error {
	dir, err := dirOf(b.Name)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(b.Disks(), func(d Disk) bool { return d.Done != d.Size }) {
		return fmt.Errorf("the backup of %s is not complete", b.Name)
	}
	first := path.Join(dir, b.Made.UTC().Format(timeFormat))
	for n, name := 2, first+manifestSuffix; ; n++ {
		if _, err := f.files.Size(name); errors.Is(err, fs.ErrNotExist) {
			if err := f.write(name, b); err != nil {
				return err
			}
			b.ID = idOf(name)
			return f.DropPartial(b.Name)
		} else if err != nil {
			return err
		}
		name = fmt.Sprintf("%s-%d%s", first, n, manifestSuffix)
	}
}

// SavePartial stores how far a backup is. The caller holds the Lock of its name.
func (f *Folder) SavePartial(b *Backup) error {
	dir, err := dirOf(b.Name)
	if err != nil {
		return err
	}
	return f.write(path.Join(dir, partialFile), b)
}

// Partial returns what SavePartial has stored; nil if there is nothing that can be used.
func (f *Folder) Partial(name string) (*Backup, error) {
	b, err := f.partialIn(name)
	if b == nil || b.Name != name {
		return nil, err
	}
	return b, nil
}

func (f *Folder) partialIn(dir string) (*Backup, error) {
	b, err := f.read(path.Join(backupsDir, dir, partialFile))
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, ErrDamaged) || err == nil && b.VM == nil {
		return nil, nil
	}
	return b, err
}

// Partials lists the partial backups of all names. Their IDs are NAME/partial.
func (f *Folder) Partials() (all []*Backup, err error) {
	dirs, err := f.list(backupsDir)
	if err != nil {
		return nil, err
	}
	for _, dir := range dirs {
		if b, err := f.partialIn(dir); err != nil {
			return nil, err
		} else if b != nil {
			all = append(all, b)
		}
	}
	return all, nil
}

// DropPartial forgets the partial backup of a name.
func (f *Folder) DropPartial(name string) error {
	if err := f.files.Remove(path.Join(backupsDir, name, partialFile)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
