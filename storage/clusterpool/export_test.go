package clusterpool

import (
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/route"
)

// Router lets tests use a LUN without a volume.
func (m *Manager) Router(lun catalog.ID) *route.Router { return m.routes.Router(lun) }
