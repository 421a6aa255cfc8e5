package web_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
	"ringo/testkit/tier"
)

func TestTheSecondSerialPortAndTheNodesOwnLoad(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := servertest.New(t, withPage(t))
	p := logIn(t, s)
	p.Click("other")
	p.Click("Hardware")
	p.Click("Edit serial ports")
	p.Click("Second serial port (COM2)")
	p.Click("Save")
	p.Wait(`document.body.innerText.includes("COM1 and COM2")`)
	require.NoError(t, s.FindVM("other").Start())
	p.Click("Serial console")
	awaitConsole(t, p, "ready")
	p.Choose("Serial port", "COM2 (ttyS1)")
	p.Wait(`document.body.innerText.includes("What you type goes to the guest") && !document.querySelector(".xterm-rows").innerText.includes("ready")`)
	p.Picture("second-console")

	p.Eval(`location.hash = "#/node"`)
	p.Wait(`/Used by Ringo\s+0.0 % of one CPU, [1-9]/.test(document.body.innerText)`)
	p.Wait(`document.body.innerText.includes("The node's own memory")`)
	p.Choose("Period", "Last year")
	p.Picture("own-load")
	require.Empty(t, p.Errors())
}
