package ahci

import (
	"path"
	"slices"
	"strings"
)

// diskQuirks are the known faults of a disk model.
type diskQuirks uint16

const (
	noLogDirectory diskQuirks = 1 << iota // it stops answering when that log is read
	noNCQ
	noNCQOnATI // on the adapters of AMD's older chipsets
	noFUA
	noTrim
	shortTransfers // it fails commands of more than 1024 sectors
	shortTrims     // it hangs in a TRIM of more than 128 MiB
	vendor197      // attribute 197 does not count unreadable sectors
	vendor198
)

// quirkyDisks lists patterns for the model and the firmware, with alternatives separated by bars. The facts come from
// libata in Linux 6.12, and from the drive database of smartmontools.
var quirkyDisks = []struct {
	models, firmware string
	quirks           diskQuirks
}{
	{"SATADOM-ML 3ME", "*", noLogDirectory},
	{"WDC WD740ADFD-00*|FUJITSU MHT2060BH|HTS5410?0G9SA00|OCZ CORE_SSD", "*", noNCQ},
	{"Maxtor *", "BANC*|VA111630", noNCQ | noFUA},
	{"ST380817AS|ST3160023AS", "3.42", noNCQ},
	{"ST31500341AS|ST31000333AS|ST3640?23AS|ST3320?13AS", "SD1[5-9]", noNCQ},
	{"C300-CTFDDAC128MAG", "0001", noNCQ},
	{"Samsung SSD 8[67]0*|SAMSUNG*MZ7LH*", "*", noNCQOnATI},
	{"INTEL*SSDSC2CT*|OCZ-VERTEX*|WDC*WD2500J*", "*", noFUA},
	{"M88V29*|SuperSSpeed S238*", "*", noTrim},
	{"LITEON EP1-*|LITEON CX1-JB*-HP|ST380013AS", "*", shortTransfers},
	{"SanDisk SD[7-9]*", "*", shortTrims},
	{"CT*[BM]X[35]00SSD?|Crucial_CT*SSD?|SMART A25FD-*", "*", vendor197},
	{"OCZ-VECTOR*|OCZ-VERTEX4[56]0*|OCZ-ARC100|OCZ-SABER1000|OCZ INTREPID 3?00|Radeon R7", "*", vendor198},
	{"OCZ?AGILITY|OCZ?ONYX|OCZ?VERTEX|OCZ?VERTEX-TURBO|CRUCIAL_CT*M225|Corsair CSSD-V*GB2|Patriot?Torqx*", "*", vendor197 | vendor198},
}

// quirksOf returns the quirks of the disk with the given IDENTIFY data.
func quirksOf(id []byte) (q diskQuirks) {
	for _, d := range quirkyDisks {
		if matchesAny(d.models, text(id[54:94])) && matchesAny(d.firmware, text(id[46:54])) {
			q |= d.quirks
		}
	}
	return q
}

func matchesAny(patterns, name string) bool {
	name = strings.ReplaceAll(name, "/", " ") // a star matches no slash
	return slices.ContainsFunc(strings.Split(patterns, "|"), func(pattern string) bool {
		ok, _ := path.Match(pattern, name)
		return ok
	})
}
