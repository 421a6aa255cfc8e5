package secureboot

import "slices"

// osIndications is the GUID of UEFI's global variables, and the variable's name in UTF-16.
const osIndications = "\x61\xdf\xe4\x8b\xca\x93\xd2\x11\xaa\x0d\x00\xe0\x98\x03\x2b\x8c" +
	"O\x00s\x00I\x00n\x00d\x00i\x00c\x00a\x00t\x00i\x00o\x00n\x00s\x00\x00\x00"

// RequestSetup has the firmware open its setup at the next boot, as a guest would by OsIndications (UEFI
// Specification, "Exchanging information between the OS and Firmware"). The firmware clears the request.
func RequestSetup(flash []byte) error {
	const bootToFirmwareUI, nonVolatileAtRuntime, guidSize = 1, 7, 16
	s, err := readStore(flash)
	if err != nil {
		return err
	}
	v, indications := make(variable, vendorAt), uint64(bootToFirmwareUI)
	copy(v, startID)
	le.PutUint32(v[attributesAt:], nonVolatileAtRuntime)
	le.PutUint32(v[nameSizeAt:], uint32(len(osIndications)-guidSize))
	if old := s.find(osIndications); old != nil && len(old.data()) == 8 {
		indications |= le.Uint64(old.data())
	}
	v = slices.Concat(v, variable(osIndications)).appended(le.AppendUint64(nil, indications))
	return s.with(osIndications, v).writeTo(flash)
}
