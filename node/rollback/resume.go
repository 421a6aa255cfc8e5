package rollback

import (
	"ringo/api/bundle"
	"ringo/config/settings"
	"ringo/node/store"
)

// save stores what Resume needs.
func (t *trial) save() {
	only, _ := settings.Read(nil)
	for _, d := range t.last.Bundle.Networks {
		only.CopyDefinition(t.last.Tree, "networks", d.Name)
	}
	text, err := only.Text()
	if err == nil {
		err = t.guard.env.Config.Store().SetTrial(&store.Trial{Networks: string(text), Management: t.management, Contacts: t.had})
	}
	if err != nil {
		t.guard.env.Log.Errorf("the trial of the networks cannot be stored, so a restart would keep the change: %v", err)
	}
}

// dropRecord says that ringo.yaml has networks that are known to work.
func (g *Guard) dropRecord() {
	if err := g.env.Config.Store().SetTrial(nil); err != nil {
		g.env.Log.Errorf("the end of the trial of the networks cannot be stored, so a restart would repeat it: %v", err)
	}
}

// Resume begins a trial again that a restart has interrupted. The node has started with its change.
func (g *Guard) Resume() {
	tx := g.env.Config.Lock()
	defer tx.Unlock()
	stored := g.env.Config.Store().Trial()
	if stored == nil || g.env.Config.Store().Err() != nil { // then the node has the networks of its bundle
		return
	}
	var b *bundle.Bundle
	tree, err := settings.Read([]byte(stored.Networks))
	if err == nil {
		b, err = tx.Bundle().With([]byte(stored.Networks))
	}
	if err != nil {
		g.env.Log.Errorf("the change of the networks that was on trial is kept, because the earlier ones cannot be read: %v", err)
		g.dropRecord()
		return
	}
	t := &trial{
		guard: g, last: &store.Draft{Tree: tree, Bundle: b}, next: tx.Current(),
		management: stored.Management, had: stored.Contacts, resumed: true,
	}
	if len(t.changed()) == 0 { // it was rolled back, or a new bundle has undone it
		g.dropRecord()
		return
	}
	g.begin(t)
}
