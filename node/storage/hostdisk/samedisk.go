package hostdisk

// OnSameDisk reports whether two names are those of one disk, or of its partitions.
func (s *Disks) OnSameDisk(a, b string) bool {
	x, errA := s.Find(a)
	y, errB := s.Find(b)
	return errA == nil && errB == nil && x.disk.Name == y.disk.Name
}
