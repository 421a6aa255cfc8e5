package firmware

import (
	"bytes"
	"compress/gzip"
	"embed"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"ringo/boot/firmware/secureboot"
)

// ErrMissing says that the program was built without the firmware.
var ErrMissing = errors.New("this build of Ringo has no guest firmware")

//go:embed images
var images embed.FS

// The files.
const (
	UEFICode            = "OVMF_CODE_4M.fd"
	UEFIVariables       = "OVMF_VARS_4M.fd"
	SecureBootVariables = "OVMF_VARS_4M.ms.fd" // with Debian's keys and Microsoft's; Open adds Microsoft's certificates of 2023
	BIOS                = "bios-256k.bin"
	VGABIOS             = "vgabios-stdvga.bin"
	Licences            = "LICENCES"
)

// Open reads one of the files.
func Open(name string) (io.Reader, error) {
	f, err := images.Open("images/" + name + ".gz")
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: %s is missing; scripts/install.sh firmware fetches it", ErrMissing, name)
	} else if err != nil {
		return nil, err
	}
	r, err := gzip.NewReader(f)
	if err != nil || name != SecureBootVariables {
		return r, err
	}
	flash, err := io.ReadAll(r)
	if err == nil {
		_, err = secureboot.Enroll(flash)
	}
	return bytes.NewReader(flash), err
}
