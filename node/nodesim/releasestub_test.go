package nodesim

// bootReleased boots the released version. buildWithRelease replaces this file by
// testdata/releaseboot.go.txt, which imports that version's packages.
func bootReleased(m *machine) *releasedBoot {
	m.w.t.Fatal("this build of the simulation does not have the released version")
	return nil
}
