package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"

	"ringo/boot/entry"
	"ringo/boot/unpack"
)

func main() {
	out := flag.String("o", "", "`file` to write (required)")
	lzma := flag.Bool("lzma", false, "compress by LZMA instead of LZ4, as for a release: smaller, but slower to make and to boot")
	flag.Usage = func() {
		fmt.Fprintln(flag.CommandLine.Output(), "usage: mkimage [-lzma] -o IMAGE ELF")
		flag.PrintDefaults()
	}
	flag.Parse()
	if *out == "" || flag.NArg() != 1 {
		flag.Usage()
		os.Exit(2)
	}
	pack := packLZ4
	if *lzma {
		pack = packLZMA
	}
	if err := makeImage(*out, flag.Arg(0), pack); err != nil {
		fmt.Fprintln(os.Stderr, "mkimage:", err)
		os.Exit(1)
	}
}

// liveRoom is the memory that running nodes have reserved for their next image.
const liveRoom = 64 << 20

// makeImage writes the bootable file for the ELF file named in.
func makeImage(out, in string, pack func(*entry.Payload) error) error {
	f, err := os.Open(in)
	if err != nil {
		return err
	}
	defer f.Close()
	payload, err := readPayload(f)
	if errors.Is(err, errRuntime) || errors.Is(err, errNoHook) {
		fmt.Fprintf(os.Stderr, "mkimage: warning: %s: %v\n", in, err)
	} else if err != nil {
		return fmt.Errorf("%s: %w", in, err)
	}
	if err := pack(&payload); err != nil {
		return err
	}
	image, err := entry.Image(payload)
	if err != nil {
		return fmt.Errorf("%s: %w", in, err)
	}
	if _, err := unpack.Parse(image, liveRoom); err != nil {
		err = fmt.Errorf("%s: no node can be updated live to this image: %w", in, err)
		if payload.Format == entry.LZMA { // a release
			return err
		}
		fmt.Fprintln(os.Stderr, "mkimage: warning:", err)
	}
	return writeFile(out, image)
}

// writeFile replaces the file at once: a reader sees the old one or the new
// one, and a failure leaves the old one.
func writeFile(name string, data []byte) (err error) {
	f, err := os.CreateTemp(filepath.Dir(name), filepath.Base(name)+".*")
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			os.Remove(f.Name())
		}
	}()
	_, err = f.Write(data)
	if err == nil {
		err = f.Chmod(0o644)
	}
	if err == nil {
		err = f.Sync()
	}
	e := f.Close()
	if err == nil {
		err = e
	}
	if err != nil {
		return err
	}
	return os.Rename(f.Name(), name)
}
