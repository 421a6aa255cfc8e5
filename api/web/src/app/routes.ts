// How the nodes reach the LUNs of a cluster pool, and the volumes that lack a copy.
import {h, table, type Child} from "../dom.js"
import {percent, size} from "../format.js"

interface Route {
	node: string
	site?: string
	state: "direct" | "redirected" | "none"
	via?: string
	outdated?: boolean
	reason?: string
	paths?: {portal: string, state: string}[]
}

// LUN is one of a cluster pool: SAN/NUMBER, or NODE:DISK.
export interface LUN {
	name: string
	site?: string
	size: number
	free: number
	routes: Route[]
}

interface Copy {
	luns: string[]
	site?: string
	state: "current" | "stale" | "empty" | "resyncing"
	total?: number
	left?: number
}

// PoolDetails is the answer of GET /v1/pools/NAME.
export interface PoolDetails {
	name: string
	luns: LUN[]
	degraded: {name: string, copies: number, "current-copies"?: number, legs: Copy[]}[]
	"degraded-volumes"?: number
}

const isDisk = (l: LUN): boolean => l.name.includes(":")

// failed tells whether no node that answers reaches a LUN.
const failed = (l: LUN): boolean => l.routes.every(r => r.outdated || r.state === "none")

// routeMatrix has a row for each node, and a column for each LUN, both in the order of their sites.
// remove makes the button of a LUN.
export function routeMatrix(p: PoolDetails, remove: (l: LUN) => Child): Child {
	const bySite = <T extends {site?: string}>(all: T[]): T[] => [...all].sort((a, b) => (a.site ?? "").localeCompare(b.site ?? ""))
	const luns = bySite(p.luns)
	const nodes = bySite(luns[0]?.routes ?? [])
	const head = (l: LUN): Child => h("th", {scope: "col", class: failed(l) && "failed", "data-lun": l.name},
		h("strong", null, l.name), siteTag(l.site), remove(l),
		h("small", null, !l.size ? "is being added" : failed(l) ? "no node reaches it" : `${size(l.free)} of ${size(l.size)} free`))
	return luns.length > 0 && h("div", {class: "wide"}, h("table", {class: "routes", "aria-label": `Routes to the LUNs of ${p.name}`},
		h("thead", null, h("tr", null, h("td"), luns.map(head))),
		h("tbody", null, nodes.map(n => h("tr", {"data-from": n.node},
			h("th", {scope: "row"}, h("strong", null, n.node), siteTag(n.site), n.outdated && h("small", {class: "wrong"}, "does not answer")),
			luns.map(l => cell(l, l.routes.find(r => r.node === n.node))))))))
}

const siteTag = (site?: string): Child => site && h("span", {class: "site"}, site)

function cell(l: LUN, r?: Route): Child {
	if (!r) return h("td")
	// A node's disk is always reached through that node.
	const look = r.outdated ? "outdated" : r.state === "redirected" && isDisk(l) ? "peer" : r.state
	const words = r.via ? `via ${r.via}` : r.state === "none" ? "no route" : isDisk(l) ? "own disk" : "direct"
	const paths = (r.paths ?? []).map(x => h("span", {class: "path", "data-state": x.state}, `${x.portal} ${x.state}`))
	return h("td", {"data-route": look, "data-to": l.name, title: r.reason},
		h("span", {class: "way"}, r.outdated ? `was: ${words}` : words), paths.length > 0 && h("small", null, paths))
}

// degradedVolumes lists them with each copy, and the progress of resyncs.
export function degradedVolumes(p: PoolDetails): Child {
	const more = (p["degraded-volumes"] ?? 0) - p.degraded.length
	return p.degraded.length > 0 && h("div", {class: "degraded"}, h("h3", null, "Degraded volumes"),
		table(["Volume", "Current copies", "Copies"], p.degraded.map(v => [
			v.name.slice(p.name.length + 1), `${v["current-copies"] ?? 0} of ${v.copies}`,
			v.legs.map(c => describeCopy(v.name, c)),
		]), ""),
		more > 0 && h("p", {class: "hint"}, `And ${more} more.`))
}

function describeCopy(volume: string, c: Copy): Child {
	const {total = 0, left = 0} = c
	const done = total ? 1 - left / total : null
	return h("div", {class: "copy", "data-state": c.state}, h("span", null, c.luns.join(", "), siteTag(c.site)), h("span", {class: "way"}, c.state),
		c.state === "resyncing" && h("progress", {max: 1, value: done, "aria-label": `Resync of ${volume}`}),
		done !== null && h("span", {class: "much"}, `${percent(100 * done)}, ${size(left)} left`))
}
