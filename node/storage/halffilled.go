package storage

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"ringo/api/errcode"
	"ringo/internal/lazyregexp"
	"ringo/storage/pool"
)

// A volume is half-filled for as long as its pool has its map, a second volume whose name follows from its own. The map
// is made before the volume, and deleted once the volume is whole or gone. So every node that can see a half-filled
// volume knows it as one, without reading a disk.

// ErrRestoring refuses a use of a volume that a live restore has not filled yet.
var ErrRestoring = errcode.Conflict.New("is still being restored from a backup", "wait for the end of the restore")

const mapPrefix = "restore-map."

var mapNames = lazyregexp.New(`^restore-map\.[\w.-]{1,38}\.[0-9a-f]{12}$`)

// mapName returns the name of a volume's map. The digest keeps apart names that are cut, and the volumes of users.
func mapName(volume string) string {
	digest := sha256.Sum256([]byte(mapPrefix + volume))
	return fmt.Sprintf("%s%.38s.%x", mapPrefix, volume, digest[:6])
}

func isMapName(name string) bool {
	return strings.HasPrefix(name, mapPrefix) && mapNames.MatchString(name)
}

// Volume splits POOL/NAME into the open pool and the name.
//
// It refuses a half-filled volume and a map. Whatever reads, copies, snapshots, resizes or renames a volume finds its
// pool here, and so never takes missing data for zeroes.
func (s *Pools) Volume(full string) (Store, string, error) {
	p, name, err := s.locate(full)
	if err != nil {
		return nil, name, err
	}
	if err := checkWhole(p, full, name); err != nil {
		return nil, name, err
	}
	return p, name, nil
}

// Listing is the part of a Store that reaches no volume's content.
type Listing interface {
	WithPrefix(prefix string) []pool.Info
	Stat(name string) (v pool.Info, ok bool)
}

// Listing is Volume for a caller that only describes the volume, and so accepts a half-filled one.
func (s *Pools) Listing(full string) (Listing, string, error) { return s.locate(full) }

// CheckWhole makes the refusals of Volume, for those who reach a pool in another way. It accepts a name that has no
// usable pool.
func (s *Pools) CheckWhole(volumes ...string) error {
	for _, full := range volumes {
		p, name, err := s.locate(full)
		if err != nil {
			continue
		}
		if err := checkWhole(p, full, name); err != nil {
			return err
		}
	}
	return nil
}

func checkWhole(p Store, full, name string) error {
	switch {
	case isMapName(name):
		return errcode.Conflict.New("the name "+full+" is reserved for the map of a live restore", "the map goes away with the restore, or with the volume that is restored")
	case name != "" && p.Has(mapName(name)):
		return fmt.Errorf("the volume %s %w", full, ErrRestoring)
	}
	return nil
}

// IsHalfFilled reports whether a live restore has yet to fill a volume.
func (s *Pools) IsHalfFilled(full string) bool {
	p, name, err := s.locate(full)
	return err == nil && p.Has(mapName(name))
}

// HalfFilled lists the half-filled volumes of the usable pools. stray lists the maps without a volume, which a power
// cut has left, or whose volume is about to be made.
func (s *Pools) HalfFilled() (volumes, stray []string) {
	for _, p := range s.Stores() {
		for _, m := range p.WithPrefix(mapPrefix) {
			if !isMapName(m.Name) || !p.Has(m.Name) {
				continue
			}
			stem := m.Name[len(mapPrefix):strings.LastIndex(m.Name, ".")]
			alike := p.WithPrefix(stem)
			if i := slices.IndexFunc(alike, func(v pool.Info) bool { return mapName(v.Name) == m.Name }); i >= 0 {
				volumes = append(volumes, p.Name+"/"+alike[i].Name)
			} else {
				stray = append(stray, p.Name+"/"+m.Name)
			}
		}
	}
	return volumes, stray
}

// DeleteStrayMap deletes a map that HalfFilled still lists as stray.
func (s *Pools) DeleteStrayMap(full string) error {
	p, name, err := s.locate(full)
	if _, stray := s.HalfFilled(); err != nil || !slices.Contains(stray, full) {
		return err
	}
	return p.Delete(name)
}
