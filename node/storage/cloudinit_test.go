package storage

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/node/admission"
	"ringo/storage/block"
)

// TestCloudInitDisk: it is read-only, in frames that admission control counts, and gone with the run.
func TestCloudInitDisk(t *testing.T) {
	const mac = "52:54:00:00:00:01"
	s := newBackends(t)
	l := admission.New(1<<20, noneHeld, nil)
	s.frames = diskFrames{s.frames, l}
	var archive bytes.Buffer
	require.NoError(t, bundle.Write(&archive, []bundle.File{{Name: "k", Data: []byte{1}}, {Name: "u", Data: []byte("#!/bin/sh\n")}, {
		Name: bundle.ConfigName, Data: []byte("networks: [{name: lan}]\nvms: [{name: a, memory: 2M, kernel: k, nics: [{network: lan}], cloud-init: {user-data-file: u, dns: 9.9.9.9}}]"),
	}}))
	b, err := bundle.Parse(archive.Bytes())
	require.NoError(t, err)
	d, err := s.CloudInit(b, &b.VMs[0], []string{mac})
	require.NoError(t, err)
	content := make([]byte, d.Info().Size)
	require.NoError(t, block.ReadAt(d, content, 0))
	for _, part := range []string{"cidata", "#!/bin/sh\n", "local-hostname: a\n", mac} {
		require.Contains(t, string(content), part)
	}
	require.ErrorIs(t, block.WriteAt(d, content[:512], 0), block.ErrReadOnly)
	require.Less(t, l.Usage().Free, uint64(1<<20)-d.Info().Size/2)
	require.NoError(t, d.Close())
	require.EqualValues(t, 1<<20, l.Usage().Free)

	require.True(t, l.ReserveFrames(1<<20))
	_, err = s.CloudInit(b, &b.VMs[0], []string{mac})
	require.ErrorIs(t, err, block.ErrNoSpace)
	l.ReleaseFrames(1 << 20)
	require.EqualValues(t, 1<<20, l.Usage().Free)
}
