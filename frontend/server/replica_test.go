package server_test

import (
	"encoding/pem"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

// standbySite has a synced replica of one of its own VMs.
func standbySite(t *testing.T) *site {
	s := &site{install(t).AddMember("standby"), t}
	c := s.As("ann")
	require.NoError(t, c.Volumes().Create(t.Context(), "main/db", mib))
	_, err := c.VMs().Define(t.Context(), v1.NewDefinition{Text: "{name: db, memory: 8M, kernel: talk, autostart: false, disks: [{volume: main/db}]}"})
	require.NoError(t, err)
	token, err := c.Node().NewToken(t.Context(), v1.NewToken{Role: v1.RoleExport})
	require.NoError(t, err)
	_, err = c.Secrets().Set(t.Context(), "source", token.Token)
	require.NoError(t, err)
	k, err := s.Keys.Node(s.Name)
	require.NoError(t, err)
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: k.Authority.Raw})
	_, err = c.Replicas().Set(t.Context(), "copy", v1.ReplicaSettings{From: []string{s.Address}, VM: "db", CA: string(ca), Secret: "source"})
	require.NoError(t, err)
	completes(t, c)(c.Replicas().Sync(t.Context(), "copy"))
	return s
}
