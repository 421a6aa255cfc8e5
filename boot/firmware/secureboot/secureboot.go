package secureboot

import (
	"bytes"
	_ "embed"
	"encoding/binary"
	"encoding/pem"
	"fmt"
	"slices"

	"ringo/boot/firmware/varstore"
)

var le = binary.LittleEndian

// GUIDs, as they are stored.
const (
	imageSecurity  = "\xcb\xb2\x19\xd7\x3a\x3d\x96\x45\xa3\xbc\xda\xd0\x0e\x67\x65\x6f"
	typeX509       = "\xa1\x59\xc0\xa5\xe4\x94\xa7\x4a\x87\xb5\xab\x15\x5c\x2b\xf0\x72"
	ownerMicrosoft = "\xbd\x9a\xfa\x77\x59\x03\x32\x4d\xbd\x60\x28\xf4\xe7\x8f\x78\x4b"
)

// The sizes of the headers of EFI_SIGNATURE_LIST and EFI_SIGNATURE_DATA.
const (
	listHeader      = 28
	signatureHeader = 16
)

// maxVariable is the largest record of an authenticated variable that this build of OVMF writes.
const maxVariable = 0x8400

// database is a variable that holds signature lists.
type database struct{ name, id string }

var (
	db  = database{"db", imageSecurity + "d\x00b\x00\x00\x00"}
	kek = database{"KEK", varstore.Global("KEK")}
)

var (
	//go:embed certificates/windows-uefi-ca-2023.pem
	windowsCA []byte
	//go:embed certificates/microsoft-uefi-ca-2023.pem
	uefiCA []byte
	//go:embed certificates/microsoft-option-rom-uefi-ca-2023.pem
	optionROMCA []byte
	//go:embed certificates/microsoft-kek-2k-ca-2023.pem
	kekCA []byte
)

type certificate struct {
	name string // its common name
	in   database
	pem  []byte
}

// certificates are enrolled in this order, on which PCR 7 depends.
var certificates = []certificate{
	{"Windows UEFI CA 2023", db, windowsCA},
	{"Microsoft UEFI CA 2023", db, uefiCA},
	{"Microsoft Option ROM UEFI CA 2023", db, optionROMCA},
	{"Microsoft Corporation KEK 2K CA 2023", kek, kekCA},
}

func (c certificate) der() []byte {
	block, _ := pem.Decode(c.pem)
	return block.Bytes
}

// signatureList returns a list with only the certificate.
func (c certificate) signatureList() []byte {
	signature := slices.Concat([]byte(ownerMicrosoft), c.der())
	list := le.AppendUint32([]byte(typeX509), uint32(listHeader+len(signature)))
	list = le.AppendUint32(le.AppendUint32(list, 0), uint32(len(signature)))
	return append(list, signature...)
}

// isIn reports whether the store has the certificate, under any owner.
func (c certificate) isIn(s varstore.Store) (found bool, err error) {
	v, der := s.Find(c.in.id), c.der()
	if v == nil {
		return false, fmt.Errorf("%w: Secure Boot's %s was deleted", varstore.ErrStore, c.in.name)
	}
	for lists := v.Data(); len(lists) > 0; {
		var size, start, each uint64
		if len(lists) >= listHeader {
			size, start, each = uint64(le.Uint32(lists[16:])), listHeader+uint64(le.Uint32(lists[20:])), uint64(le.Uint32(lists[24:]))
		}
		if each < signatureHeader || start > size || size > uint64(len(lists)) || (size-start)%each != 0 {
			return false, fmt.Errorf("%w: Secure Boot's %s is damaged", varstore.ErrStore, c.in.name)
		}
		for at := start; at < size && string(lists[:len(typeX509)]) == typeX509; at += each {
			found = found || bytes.Equal(lists[at+signatureHeader:at+each], der)
		}
		lists = lists[size:]
	}
	return found, nil
}

// Enroll adds the certificates that a flash lacks, and returns their names. All other variables keep
// their values. If none is missing, and after an error, the flash is unchanged.
func Enroll(flash []byte) (added []string, err error) {
	s, missing, err := readMissing(flash)
	if err != nil {
		return nil, err
	}
	for _, c := range missing {
		v := s.Find(c.in.id).Appended(c.signatureList())
		if len(v) > maxVariable {
			return nil, fmt.Errorf("%w: Secure Boot's %s has no room for %s", varstore.ErrStore, c.in.name, c.name)
		}
		s, added = s.With(c.in.id, v), append(added, c.name)
	}
	if added != nil {
		if err := s.Write(flash); err != nil {
			return nil, err
		}
	}
	return added, nil
}

// Missing returns the names of the certificates that a flash lacks.
func Missing(flash []byte) (names []string, err error) {
	_, missing, err := readMissing(flash)
	for _, c := range missing {
		names = append(names, c.name)
	}
	return names, err
}

// readMissing returns the variables of a flash, and the certificates that they lack.
func readMissing(flash []byte) (s varstore.Store, missing []certificate, err error) {
	if s, err = varstore.Read(flash); err != nil {
		return s, nil, err
	}
	for _, c := range certificates {
		if found, err := c.isIn(s); err != nil {
			return s, nil, err
		} else if !found {
			missing = append(missing, c)
		}
	}
	return s, missing, nil
}
