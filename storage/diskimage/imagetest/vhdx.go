package imagetest

import (
	"encoding/hex"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"unicode/utf16"
)

const mib = 1 << 20

// VHDX describes an image with blocks of 1 MiB and sectors of 512 bytes.
type VHDX struct {
	ID, ParentID byte   // stand for DataWriteGuids
	Parent       string // its path, as Windows writes it; "" for a dynamic image
}

func guidText(id byte) string { return fmt.Sprintf("1a2b3c%02x-4d5e-6f70-8192-a3b4c5d6e7f8", id) }

func guid(text string) []byte {
	b, _ := hex.DecodeString(strings.ReplaceAll(text, "-", ""))
	slices.Reverse(b[:4])
	slices.Reverse(b[4:6])
	slices.Reverse(b[6:8])
	return b
}

func seal(b []byte) { le.PutUint32(b[4:], crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli))) }

// Make returns an image that records some writes to the disk before. For a dynamic image, before is all zeroes.
func (v VHDX) Make(before []byte, writes ...Write) []byte {
	const log, metadata, table, chunk = 1 * mib, 2 * mib, 3 * mib, 4096
	const zero, present, partial = 2, 6, 7
	disk, file := Written(before, writes...), make([]byte, 4*mib)
	copy(file, "vhdxfile")
	for i := range 2 {
		h, regions := file[(1+i)*64<<10:][:4096], file[(3+i)*64<<10:][:64<<10]
		copy(h, "head")
		h[8], h[66] = byte(1+i), 1
		copy(h[32:], guid(guidText(v.ID)))
		le.PutUint32(h[68:], mib)
		le.PutUint64(h[72:], log)
		seal(h)
		copy(regions, "regi\x00\x00\x00\x00\x02")
		for j, id := range []string{"8B7CA206-4790-4B9A-B8FE-575F050F886E", "2DC27766-F623-4200-9D64-115E9BFD4A08"} {
			copy(regions[16+32*j:], le.AppendUint64(le.AppendUint64(guid(id), uint64(metadata+j*mib)), 1<<32|mib))
		}
		seal(regions)
	}
	v.putMetadata(file[metadata:], len(disk))
	sectors := map[int][]int{} // by block
	for _, s := range touched(512, writes) {
		sectors[s*512/mib] = append(sectors[s*512/mib], s)
	}
	for _, i := range touched(mib, writes) {
		block, state := make([]byte, mib), present
		for _, s := range sectors[i] {
			copy(block[s*512%mib:], disk[s*512:][:512])
		}
		if v.Parent != "" && len(sectors[i]) < mib/512 {
			entry := table + 8*(i/chunk*(chunk+1)+chunk)
			state = partial
			if file[entry] == 0 {
				le.PutUint64(file[entry:], uint64(len(file)|present))
				file = append(file, make([]byte, mib)...)
			}
			for _, s := range sectors[i] {
				file[int(le.Uint64(file[entry:])&^7)+s/8%mib] |= 1 << (s % 8)
			}
		} else if slices.Max(block) == 0 {
			file[table+8*(i+i/chunk)] = zero
			continue
		}
		le.PutUint64(file[table+8*(i+i/chunk):], uint64(len(file)|state))
		file = append(file, block...)
	}
	return file
}

func (v VHDX) putMetadata(region []byte, size int) {
	copy(region, "metadata")
	next := 64 << 10
	add := func(id string, flags uint32, item []byte) {
		copy(region[32+32*int(region[10]):], le.AppendUint32(le.AppendUint32(le.AppendUint32(guid(id), uint32(next)), uint32(len(item))), flags))
		next += copy(region[next:], item)
		region[10]++
	}
	const required, ofDisk = 4, 2
	parameters := uint64(mib)
	if v.Parent != "" {
		parameters |= 2 << 32
		add("A8D35F2D-B30B-454D-ABF7-D3D84834AB0C", required, v.locator())
	}
	add("CAA16737-FA36-4D43-B3B6-33F0AA44E76B", required, le.AppendUint64(nil, parameters))
	add("2FA54224-CD1B-4876-B211-5DBED83BF4B8", required|ofDisk, le.AppendUint64(nil, uint64(size)))
	add("BECA12AB-B2E6-4523-93EF-C309E000C746", required|ofDisk, guid(guidText(0)))
	add("8141BF1D-A96F-4709-BA47-F233A8FAAB5F", required|ofDisk, le.AppendUint32(nil, 512))
	add("CDA348C7-445D-4471-9CC9-E9885251C556", required|ofDisk, le.AppendUint32(nil, 4096))
}

func (v VHDX) locator() []byte {
	key := "relative_path"
	if strings.Contains(v.Parent, ":") {
		key = "absolute_win32_path"
	}
	b := append(guid("B04AEFB7-D19E-4A81-B789-25B8E9445913"), make([]byte, 4+2*12)...)
	b[18] = 2
	for i, text := range []string{"parent_linkage", "{" + guidText(v.ParentID) + "}", key, v.Parent} {
		units, entry := utf16.Encode([]rune(text)), 20+i/2*12
		le.PutUint32(b[entry+i%2*4:], uint32(len(b)))
		le.PutUint16(b[entry+8+i%2*2:], uint16(2*len(units)))
		for _, u := range units {
			b = le.AppendUint16(b, u)
		}
	}
	return b
}
