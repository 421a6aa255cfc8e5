package web_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/frontend/server/servertest"
	"ringo/testkit/tier"
)

func TestEncryptedPoolOnThePage(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const last = "dialog:last-of-type "
	_, c, p := rackWithPage(t, servertest.Install(t))
	p.Click("Storage")
	p.Click("New pool")
	p.Fill("dialog input", "tank")
	p.Fill("dialog [placeholder]", "east/1")
	p.Click("Encrypt it")
	p.See("only against the loss of a data disk")
	p.Click("dialog .main")
	p.See("is not shown again")
	key := p.Eval(`document.querySelector("dialog .secret code").textContent`).(string)
	p.Click(last + ".main")
	p.Fill("Enter it from your copy", key[1:])
	p.Click(last + ".main")
	p.See("That is not the key")
	p.Fill("Enter it from your copy", key)
	p.Click(last + ".main")
	p.Wait(noDialog)
	p.See("A key on the boot disk")
	_, err := c.Pools().Unlock(t.Context(), "tank", v1.Unlock{Secret: key})
	require.NoError(t, err)

	p.Click("[aria-label='Remove boot-disk']")
	p.Click("dialog .danger")
	p.See("only its recovery key unlocks")
}
