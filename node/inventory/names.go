package inventory

// rememberedNames gives devices, which the drivers call found, the names that they had. A
// remembered name never passes to another device: that gets the next unused one, by nth. renamed
// says which are not called as the drivers call them.
func AssignNames(found []string, records []Name, having func(id string) []int, nth func(like string, n int) string) (names, renamed []string) {
	names = make([]string, len(found))
	taken := map[string]bool{}
	for _, r := range records {
		taken[r.Name] = true
		if all := having(r.ID); len(all) == r.Count && r.Index >= 0 && r.Index < r.Count && names[all[r.Index]] == "" {
			names[all[r.Index]] = r.Name
		}
	}
	for i, name := range found {
		if names[i] == "" && !taken[name] {
			names[i], taken[name] = name, true
		}
	}
	for i := range found {
		for n := 0; names[i] == ""; n++ {
			if name := nth(found[i], n); !taken[name] {
				names[i], taken[name] = name, true
			}
		}
		if names[i] != found[i] {
			renamed = append(renamed, found[i]+" is "+names[i])
		}
	}
	return names, renamed
}
