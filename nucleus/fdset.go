package nucleus

// fdSet is a set of file descriptors. The poller goes through one all the time, and
// mostly it is empty.
type fdSet struct {
	words [maxFDs / 64]uint64
	some  uint64 // a bit for each word that is not 0
}

func (s *fdSet) add(fd uint64) {
	s.words[fd/64] |= 1 << (fd % 64)
	s.some |= 1 << (fd / 64)
}

func (s *fdSet) remove(fd uint64) {
	w := &s.words[fd/64]
	*w &^= 1 << (fd % 64)
	if *w == 0 {
		s.some &^= 1 << (fd / 64)
	}
}

func (s *fdSet) has(fd uint64) bool { return s.words[fd/64]>>(fd%64)&1 != 0 }
