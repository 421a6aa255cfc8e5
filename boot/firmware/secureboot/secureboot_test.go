package secureboot

import (
	"bytes"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/boot/firmware/varstore"
)

type (
	store    = varstore.Store
	variable = varstore.Variable
)

// The layout of the flash and of a variable's record, and its states.
const (
	storeHeader, firstVariable, storeEnd, journalStart = 0x48, 0x64, 0x40000, 0x41000
	stateAt, dataSizeAt, vendorAt, variableHeader      = 2, 40, 44, 60
	stateAdded, stateReplacing, erased                 = 0x3F, 0x3E, 0xFF
)

// Variables2011 is set to the function of the same name in firmwaretest.
var Variables2011 func() []byte

func TestCertificates(t *testing.T) {
	got := map[string]string{}
	for _, c := range certificates {
		x, err := x509.ParseCertificate(c.der())
		require.NoError(t, err)
		require.Equal(t, x.Subject.CommonName, c.name)
		got[c.in.name+": "+c.name] = fmt.Sprintf("%x", sha256.Sum256(x.Raw))
	}
	require.Equal(t, map[string]string{
		"db: Windows UEFI CA 2023":                  "076f1fea90ac29155ebf77c17682f75f1fdd1be196da302dc8461e350a9ae330",
		"db: Microsoft UEFI CA 2023":                "f6124e34125bee3fe6d79a574eaa7b91c0e7bd9d929c1a321178efd611dad901",
		"db: Microsoft Option ROM UEFI CA 2023":     "e5be3e64c6e66a281457ecdece0d6d0787577aad2a3a0144262c10c14ba8d8f1",
		"KEK: Microsoft Corporation KEK 2K CA 2023": "3cd3f0309edae228767a976dd40d9f4affc4fbd5218f2e8cc3c9dd97e8ac6f9d",
	}, got)
}

func read(t *testing.T, flash []byte) store {
	s, err := varstore.Read(flash)
	require.NoError(t, err)
	return s
}

// changed returns the flash of 2011 with other records.
func changed(t *testing.T, change func(store) store) []byte {
	flash := Variables2011()
	require.NoError(t, change(read(t, flash)).Write(flash))
	return flash
}

func inState(v variable, state byte) variable {
	v = slices.Clone(v)
	v[stateAt] = state
	return v
}

func TestEnrollKeepsAllElse(t *testing.T) {
	before, flash := Variables2011(), Variables2011()
	missing, err := Missing(flash)
	require.NoError(t, err)
	require.Len(t, missing, 4)
	added, err := Enroll(flash)
	require.NoError(t, err)
	require.Equal(t, missing, added)

	old, now := read(t, before), read(t, flash)
	require.Len(t, old, 31)
	require.Len(t, now, len(old))
	for _, v := range old {
		if !v.Is(db.id) && !v.Is(kek.id) {
			require.Contains(t, now, v)
		}
	}
	for _, d := range []database{db, kek} {
		require.Equal(t, old.Find(d.id)[:dataSizeAt], now.Find(d.id)[:dataSizeAt], "attributes and timestamp")
		require.True(t, bytes.HasPrefix(now.Find(d.id).Data(), old.Find(d.id).Data()))
	}
	require.Equal(t, before[:firstVariable], flash[:firstVariable])
	require.True(t, bytes.Equal(before[storeEnd:], flash[storeEnd:]))

	once := slices.Clone(flash)
	added, err = Enroll(flash)
	require.NoError(t, err)
	require.Empty(t, added)
	require.True(t, bytes.Equal(once, flash))
}

// A guest may have added a certificate itself, under its own GUID.
func TestEnrollAddsOnlyWhatIsMissing(t *testing.T) {
	list := certificates[0].signatureList()
	list[listHeader]++
	added, err := Enroll(changed(t, func(s store) store { return s.With(db.id, s.Find(db.id).Appended(list)) }))
	require.NoError(t, err)
	require.Equal(t, []string{certificates[1].name, certificates[2].name, certificates[3].name}, added)
}

// OVMF marks the old record, writes the header of the new one, then its data, and deletes the old one.
func TestEnrollAfterAPowerCutInAWrite(t *testing.T) {
	old := read(t, Variables2011()).Find(db.id)
	next := old.Appended(certificates[0].signatureList())
	for name, c := range map[string]struct {
		written variable
		missing int
	}{
		"part of the header": {slices.Concat(inState(next, erased)[:dataSizeAt+1], bytes.Repeat([]byte{erased}, variableHeader-dataSizeAt-1)), 4},
		"the header":         {inState(next, erased)[:variableHeader], 4},
		"the data":           {inState(next, 0x7F), 4},
		"the state":          {next, 3},
	} {
		later := inState(old, stateAdded)
		later[vendorAt]++
		flash := changed(t, func(s store) store { return append(s.With(db.id, inState(old, stateReplacing)), c.written, later) })
		added, err := Enroll(flash)
		require.NoError(t, err, name)
		require.Len(t, added, c.missing, name)
		s := read(t, flash)
		require.Contains(t, s, later, name)
		require.Equal(t, store{next.Appended(slices.Concat(certificates[1].signatureList(), certificates[2].signatureList()))},
			slices.DeleteFunc(s, func(v variable) bool { return !v.Is(db.id) }), name)
	}
}

// The entry was written by an OVMF that lost power while it compacted the store.
func TestEnrollAfterAPowerCutInACompaction(t *testing.T) {
	entry, err := hex.DecodeString("fcffffff76ea5cfe724fe849986f2cd899dffe5dffffffff01000000000000000000000000000000" +
		"ffffffffffffffff00000000000000004800000000000000b8ff03000000000000e0fbffffffffff")
	require.NoError(t, err)
	const complete = 0xF8
	flash := Variables2011()
	queue := flash[journalStart+32:]
	copy(queue, slices.Concat(entry, entry))
	queue[0] = complete
	_, err = Enroll(flash)
	require.ErrorContains(t, err, "interrupted")
	queue[len(entry)] = complete
	_, err = Enroll(flash)
	require.NoError(t, err)
}

func TestEnrollRefuses(t *testing.T) {
	patched := func(at int, value byte) []byte {
		flash := Variables2011()
		flash[at] = value
		return flash
	}
	withDB := func(more []byte) []byte {
		return changed(t, func(s store) store { return s.With(db.id, s.Find(db.id).Appended(more)) })
	}
	full := changed(t, func(s store) store {
		room := storeEnd - firstVariable
		for _, v := range s {
			room -= (len(v) + 3) &^ 3
		}
		return append(s, s[0].Appended(make([]byte, room-len(s[0])-100)))
	})
	other := read(t, Variables2011()).Find(kek.id).Data()
	for _, c := range []struct {
		flash []byte
		says  string
	}{
		{make([]byte, 100), "100 bytes"},
		{patched(storeHeader, erased), "damaged"},
		{patched(journalStart+20, 0xFC), "interrupted"},
		{patched(firstVariable+dataSizeAt+3, 0x80), "passes the end"},
		{changed(t, func(s store) store { return s.With(kek.id, inState(s.Find(kek.id), 0x3C)) }), "KEK was deleted"},
		{withDB(make([]byte, listHeader)), "db is damaged"},
		{withDB(other[:100]), "db is damaged"},
		{withDB(bytes.Repeat(other, 11)), "db has no room for Microsoft UEFI CA 2023"},
		{full, "fill their flash"},
	} {
		before := slices.Clone(c.flash)
		_, err := Enroll(c.flash)
		require.ErrorIs(t, err, varstore.ErrStore, c.says)
		require.ErrorContains(t, err, c.says)
		require.True(t, bytes.Equal(before, c.flash), c.says)
	}
}

// A guest can write anything to its flash.
func TestDamagedFlash(t *testing.T) {
	sound, random := Variables2011(), rand.New(rand.NewPCG(1, 2))
	headers := []int{journalStart + 32}
	for _, v := range read(t, sound) {
		headers = append(headers, bytes.Index(sound, v), bytes.Index(sound, v)+len(v)-len(v.Data()))
	}
	flash := make([]byte, len(sound))
	for range 500 {
		copy(flash, sound)
		for range 1 + random.IntN(3) {
			flash[headers[random.IntN(len(headers))]+random.IntN(variableHeader)] = []byte{0, erased, byte(random.Uint32())}[random.IntN(3)]
		}
		if _, err := Enroll(flash); err == nil {
			missing, err := Missing(flash)
			require.NoError(t, err)
			require.Empty(t, missing)
		}
	}
}
