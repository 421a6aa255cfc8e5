// The sites of a cluster on its map.
import type {Schema} from "../api"
import {type Child, h} from "../dom"

type Cluster = Schema["Cluster"]
type Member = Schema["Member"]

// bySite sorts members by their site.
export const bySite = <M extends {site?: string}>(members: M[]): M[] =>
	[...members].sort((a, b) => (a.site ?? "").localeCompare(b.site ?? ""))

// siteOf is the tag of a member's site.
export function siteOf(c: Cluster, m: Member): Child {
	const preferred = m.site === c["preferred-site"]
	return (
		m.site && h("span", {class: preferred ? "site preferred" : "site"}, preferred ? `${m.site}, preferred` : m.site)
	)
}

// siteSummary says how the votes are spread; it is empty without sites.
export function siteSummary(c: Cluster): string {
	const sites = [...new Set(bySite(c.members).flatMap(m => m.site ?? []))]
	if (!sites.length) return ""
	const votes = (site?: string): number => c.members.filter(m => m.votes && m.site === site).length
	const spread = [...sites.map(s => `${votes(s)} in ${s}`), ...(votes() ? [`${votes()} elsewhere`] : [])].join(", ")
	const preferred = c["preferred-site"]
	return `Votes: ${spread}. ${preferred ? `The preferred site is ${preferred}.` : "No site is preferred."}`
}
