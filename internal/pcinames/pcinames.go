package pcinames

import (
	"bufio"
	"bytes"
	"compress/gzip"
	_ "embed" // for the table
	"strconv"
	"strings"
)

// table has a line for each vendor, followed by a line for each of its
// products. A product's line begins with a tab. Every line has four hexadecimal
// digits and a name.
//
//go:embed names.gz
var table string

// ID identifies a product.
type ID struct{ Vendor, Product uint16 }

// Lookup returns the vendor's and the product's name for each ID. An unknown
// product gets only the vendor's name, and an unknown vendor gets no entry.
// Each call decompresses the whole table, so pass all IDs at once.
func Lookup(ids ...ID) map[ID]string {
	text, err := gzip.NewReader(strings.NewReader(table))
	if err != nil {
		panic(err) // the table is embedded, so this is a build error
	}
	byVendor := map[uint16][]ID{}
	for _, id := range ids {
		byVendor[id.Vendor] = append(byVendor[id.Vendor], id)
	}
	names, vendor := map[ID]string{}, uint16(0)
	for lines := bufio.NewScanner(text); lines.Scan(); {
		line, isProduct := bytes.CutPrefix(lines.Bytes(), []byte("\t"))
		number, _ := strconv.ParseUint(string(line[:4]), 16, 16)
		if !isProduct {
			vendor = uint16(number)
			for _, id := range byVendor[vendor] {
				names[id] = string(line[4:])
			}
		} else if id := (ID{vendor, uint16(number)}); names[id] != "" {
			names[id] += " " + string(line[4:])
		}
	}
	return names
}
