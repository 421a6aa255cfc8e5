package replica

import (
	"maps"
	"slices"
	"strings"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/control/replicated"
	"ringo/internal/limits"
	"ringo/node/storage"
	"ringo/storage/pool"
)

// Catalog reads the definitions of the replicas. It needs no Manager, so the parts that a Manager depends on can ask
// it which volumes and secrets the replicas use.
type Catalog struct {
	pools       *storage.Pools
	definitions replicated.Table
}

// NewCatalog returns the catalog of the replicas in tables.
func NewCatalog(pools *storage.Pools, tables *replicated.Tables) *Catalog {
	return &Catalog{pools: pools, definitions: tables.Table("replica")}
}

func (c *Catalog) find(name string) (*definition, error) {
	d, ok := replicated.Decode[definition](c.definitions, name)
	if !ok {
		return nil, errcode.NotFound.Suggest("there is no replica "+limits.Quote(name), remedy.ListReplicas)
	}
	return &d, nil
}

func (c *Catalog) all() (list []*definition) {
	for _, name := range slices.Sorted(maps.Keys(c.definitions.All())) {
		if d, err := c.find(name); err == nil {
			list = append(list, d)
		}
	}
	return list
}

// Owner names the replica to which a volume belongs, or is "".
func (c *Catalog) Owner(full string) string {
	p, name, err := c.pools.Volume(full)
	if err != nil {
		return ""
	}
	for _, d := range c.all() {
		of, _, _ := strings.Cut(name, "@")
		if d.isDisk(name) || of == d.lockName() || strings.Contains(name, d.snapshotMark()) ||
			slices.ContainsFunc(p.Volumes(), func(v pool.Info) bool { return strings.HasPrefix(v.Name, name+d.snapshotMark()) }) {
			return d.Name
		}
	}
	return ""
}

// Using names the replicas that need a secret.
func (c *Catalog) Using(secret string) (users []string) {
	for _, d := range c.all() {
		if d.Secret == secret {
			users = append(users, "replica "+d.Name)
		}
	}
	return users
}

// Has reports whether a replica has a name.
func (c *Catalog) Has(name string) bool {
	_, ok := c.definitions.Get(name)
	return ok
}
