package console

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/control"
	"ringo/frontend/server/servertest"
	"ringo/storage/crypt/poolkey"
)

func TestUnlockShowsAndKeepsNoSecret(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(10 * time.Minute) }) // dials that outlive the servers end
		i := servertest.Install(t)
		i.Network = servertest.NewNetwork()
		a := i.NewRack().AddCluster(i, "a")[0]
		e := &v1.NewEncryption{RecoveryKey: poolkey.NewRecoveryKey(), Unlock: []v1.UnlockMethod{{Kind: v1.UnlockPassphrase, Passphrase: "a horse from Köln"}}}
		_, err := a.As("ann").Pools().Create(t.Context(), v1.NewClusterPool{Name: "tank", LUNs: []string{"east/1"}, Encryption: e})
		require.NoError(t, err)
		r, all := newRig(t, a.Node), ""
		r.control = func() *control.Local { return a.Control }
		r.step("start")
		for _, x := range [][2]string{
			{`pool unlock tank\r`, "passphrase or recovery key:"},
			{`a horse\r`, "the key is wrong"},
			{`pool unlock tank\ra horse\x03`, `\^C\s+ringo>`},
			{`pool unlock tank\r\na horse from Köö\x7fln\r\n`, "tank: unlocked"},
			{`pool unlock tank\r` + e.RecoveryKey + `\r`, "tank: unlocked"},
			{`\x10\x10\x10`, "pool unlock tank"}, // the history
		} {
			r.step("type " + x[0])
			time.Sleep(time.Second)
			shown := r.take()
			require.Regexp(t, x[1], shown, x[0])
			all += shown
		}
		all += fmt.Sprint(a.Node.Audit.List(v1.AuditQuery{Limit: 100}))
		require.NotContains(t, all, "horse")
		require.NotContains(t, all, e.RecoveryKey[:7])
	})
}
