package firmwaretest

import (
	"bytes"
	"compress/gzip"
	_ "embed"
	"io"
)

//go:embed testdata/variables-2011.gz
var variables2011 []byte

// Variables2011 returns the flash of a VM whose Secure Boot has only Microsoft's certificates of 2011:
// Debian's template, with which the VMs of earlier releases began.
func Variables2011() []byte {
	r, err := gzip.NewReader(bytes.NewReader(variables2011))
	if err != nil {
		panic(err)
	}
	flash, err := io.ReadAll(r)
	if err != nil {
		panic(err)
	}
	return flash
}
