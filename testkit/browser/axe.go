package browser

import (
	"os"
	"path/filepath"

	"github.com/stretchr/testify/require"
)

// axeFile is installed with the page's other packages, and is no part of the page.
const axeFile = "frontend/web/node_modules/axe-core/axe.min.js"

const seriousViolations = `axe.run({resultTypes: ["violations"]}).then(({violations}) => violations
	.filter(v => v.impact === "serious" || v.impact === "critical")
	.map(v => v.id + ": " + v.nodes.slice(0, 3).map(n => n.html.slice(0, 200) + " " + n.failureSummary).join("; "))
	.join("\n"))`

// Barriers returns the serious and critical faults of accessibility that axe-core finds in what the page shows.
func (p *Page) Barriers() string {
	p.t.Helper()
	if p.Eval(`!!window.axe`) != true {
		source, err := os.ReadFile(filepath.Join(p.root(), axeFile))
		require.NoError(p.t, err, `"make need-typescript" fetches it`)
		p.Eval(string(source) + "; 0")
	}
	found, ok := p.Eval(seriousViolations).(string)
	require.True(p.t, ok, "axe-core has not run")
	return found
}

// RequireNoBarriers fails the test if Barriers finds any.
func (p *Page) RequireNoBarriers() {
	p.t.Helper()
	require.Empty(p.t, p.Barriers())
}
