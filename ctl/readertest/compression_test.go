package readertest

import (
	"bytes"
	"hash/crc32"
	"io"
	"slices"
	"testing"

	"ringo/memory/budget"
	"ringo/storage/imagefile"
)

// upload decompresses a file as a node does.
func upload(_ *testing.T, file []byte, most int64) (int64, error) {
	s, err := imagefile.NewStream(bytes.NewReader(file), uint64(len(file)), 512, budget.Fixed(160*mib))
	if err != nil {
		return 0, err
	}
	defer s.Close()
	return io.Copy(io.Discard, io.LimitReader(s, most+1))
}

func compressedBy(command string, content func() []byte, times int, says string) input {
	return input{name: command, says: says, make: func(t *testing.T, _ []byte) []byte { return bytes.Repeat(run(t, command, content()), times) }}
}

func smallDisk() []byte { return slices.Concat(same(200*kib), noise(20*kib)) }

func oneSector() []byte { return same(512) }

// xzWithLargeTables has chunks of one byte whose properties LZMA allows, and LZMA2 does not.
func xzWithLargeTables(*testing.T, []byte) []byte {
	sealed := func(b ...byte) []byte { return le.AppendUint32(b, crc32.ChecksumIEEE(b)) }
	return slices.Concat([]byte("\xfd7zXZ\x00"), sealed(0, 0), sealed(2, 0, 0x21, 1, 0, 0, 0, 0),
		bytes.Repeat([]byte{0xe0, 0, 0, 0, 5, 44, 0, 0, 0, 0, 0, 0}, 1024))
}

// zstdFrame is the header of a frame, and a block of one byte.
func zstdFrame(name, header, says string) input {
	return text(name, func() string { return "\x28\xb5\x2f\xfd" + header + "\x0b\x00\x00x" }, says)
}

func compressionReaders() []reader {
	codec := func(name, command string, fixed, perByte, ratio int64, inputs ...input) reader {
		return reader{
			name: name, packages: []string{"storage/imagefile"}, read: upload, fixed: fixed, perByte: perByte, ratio: ratio,
			sound:  func(t *testing.T) []byte { return run(t, command, smallDisk()) },
			inputs: append(inputs, compressedBy(command, oneSector, 3000, accepted)),
		}
	}
	const tooLarge = "a window of more than 128 MiB"
	wide := codec("large windows", "zstd", 300*mib, 8, 1<<15, compressedBy("zstd --long", smallDisk, 3, accepted).long(),
		compressedBy("xz -T1 --lzma2=preset=0,dict=128MiB", smallDisk, 3, accepted).long())
	return []reader{
		codec("gzip", "gzip", 8*mib, 16, deflateRatio),
		codec("bzip2", "bzip2", 24*mib, 100, 1<<21),
		codec("xz", "xz -0", 16*mib, 40, 8000,
			compressedBy("xz -T2 --block-size=4096 --x86 --delta --lzma2=preset=0", smallDisk, 2, accepted),
			compressedBy("xz -0 --check=sha256 --block-size=70000", smallDisk, 1, accepted),
			compressedBy("xz -0 --check=none", func() []byte { return noise(3 * mib) }, 1, accepted).long(),
			compressedBy("xz -T1 --lzma2=preset=0,dict=192MiB", oneSector, 1, tooLarge).long(),
			input{name: "chunks with large tables", make: xzWithLargeTables, says: "corrupt"}),
		codec("zstd", "zstd", 24*mib, 16, 1<<15,
			zstdFrame("a window of 144 MiB", "\x00\x89", tooLarge),
			zstdFrame("a single segment of 1 GiB", "\xa0\x00\x00\x00\x40", tooLarge),
			zstdFrame("a later segment of 1 GiB", "\x20\x01\x0b\x00\x00x\x28\xb5\x2f\xfd\xa0\x00\x00\x00\x40", "a window of more than 8 MiB")),
		wide,
	}
}
