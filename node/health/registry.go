package health

// Registry collects the problems of parts that do not know each other. Its sources are added before any is asked.
type Registry struct{ sources []func() []Problem }

// Add registers sources of problems.
func (r *Registry) Add(sources ...func() []Problem) { r.sources = append(r.sources, sources...) }

// Problems asks all sources, in the order in which they were added.
func (r *Registry) Problems() (all []Problem) {
	for _, source := range r.sources {
		all = append(all, source()...)
	}
	return all
}
