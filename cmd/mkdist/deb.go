package main

import (
	"bytes"
	"crypto/md5"
	"fmt"
	"strings"
)

// control describes the package.
const control = `Package: ringo
Version: %s
Architecture: amd64
Maintainer: Ringo maintainers <maintainers@ringo.invalid>
Installed-Size: %d
Recommends: qemu-system-x86
Section: admin
Priority: optional
Description: Type-1 hypervisor in Go, with its command line
 Ringo boots a 64-bit x86 server with VT-x or AMD-V and runs virtual machines on
 it, without an operating system under it. This package has the image, which other
 machines boot from the network or a disk, ringoctl, which manages them, and a
 demonstration for this PC: ringoctl try.
`

// deb makes a Debian package that installs the files.
func (r *release) deb(files []file) ([]byte, error) {
	files = below(".", files)
	kilobytes := 0
	var sums strings.Builder
	content := map[string][]byte{}
	for _, f := range files {
		content[f.name] = f.data
	}
	for _, f := range sorted(files) {
		kilobytes += (len(f.data) + 1023) / 1024
		data := f.data
		if f.same != "" {
			data = content[f.same]
		}
		fmt.Fprintf(&sums, "%x  %s\n", md5.Sum(data), strings.TrimPrefix(f.name, "./"))
	}
	about, err := r.tar([]file{
		{name: "./control", data: fmt.Appendf(nil, control, epoch+":"+r.version, kilobytes)},
		{name: "./md5sums", data: []byte(sums.String())},
	})
	if err != nil {
		return nil, err
	}
	data, err := r.tar(files)
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	b.WriteString("!<arch>\n")
	for _, m := range []product{{"debian-binary", []byte("2.0\n")}, {"control.tar.gz", about}, {"data.tar.gz", data}} {
		fmt.Fprintf(&b, "%-16s%-12d%-6d%-6d%-8o%-10d`\n", m.name, r.at.Unix(), 0, 0, 0o100644, len(m.data))
		b.Write(m.data)
		if len(m.data)%2 == 1 {
			b.WriteByte('\n')
		}
	}
	return b.Bytes(), nil
}
