package varstore

// RequestSetup has the firmware open its setup at the next boot, as a guest would by OsIndications (UEFI
// Specification, "Exchanging information between the OS and Firmware"). The firmware clears the request.
func RequestSetup(flash []byte) error {
	const bootToFirmwareUI = 1
	s, err := Read(flash)
	if err != nil {
		return err
	}
	id, indications := Global("OsIndications"), uint64(bootToFirmwareUI)
	if old := s.Find(id); old != nil && len(old.Data()) == 8 {
		indications |= le.Uint64(old.Data())
	}
	return s.set(id, le.AppendUint64(nil, indications)).Write(flash)
}
