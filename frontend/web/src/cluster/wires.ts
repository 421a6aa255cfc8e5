// The links between the nodes of a cluster: what the nodes have measured, as one line for each
// network between two of them.
import type {Schema} from "../api"
import {clock} from "../format"

const bad = 1 // percent of lost heartbeats that somebody should look at

export interface Wire {
	ends: string[]
	network: string
	state: "up" | "weak" | "lost" | "unmeasured"
	trip: number
	loss: number
	since: string
}

// Box is a node's card, by its middle.
type Box = Record<"x" | "y" | "width" | "height", number>

// wires joins what both ends of a link say of it.
export function wires(links: Schema["Link"][]): Wire[] {
	const all = new Map<string, Wire>()
	const count = new Map<string, number>() // addresses of a peer without a network's name
	for (const l of links) {
		const ends = [l.node, l.peer].sort()
		const way = JSON.stringify([l.node, l.peer])
		const n = count.get(way) ?? 0
		count.set(way, n + 1)
		const key = JSON.stringify([...ends, l.network || n])
		const w = all.get(key) ?? {ends, network: l.network ?? "", state: "unmeasured", trip: 0, loss: 0, since: l.since}
		all.set(key, w)
		if (l.state === "lost" && w.state !== "lost") Object.assign(w, {state: "lost", since: l.since})
		if (l.state !== "up") continue
		if (w.state === "unmeasured") Object.assign(w, {state: "up", since: l.since})
		w.trip = Math.max(w.trip, l["round-trip-ms"] ?? 0)
		w.loss = Math.max(w.loss, l.loss)
		if (w.state === "up" && w.loss >= bad) w.state = "weak"
	}
	return [...all.values()]
}

export const milliseconds = (n: number): string => `${n < 10 ? n.toFixed(1) : Math.round(n)} ms`

// condition tells how a link is, in a few words.
export function condition(w: Wire): string {
	switch (w.state) {
		case "lost":
			return "lost"
		case "weak":
			return `${milliseconds(w.trip)}, ${Math.round(w.loss)} % lost`
		case "up":
			return milliseconds(w.trip)
	}
	return "not measured"
}

// troubles are sentences about what an administrator should look at, the worst first.
export function troubles({members, vms}: Schema["Cluster"], all: Wire[]): string[] {
	const dead = new Set(members.filter(m => m.problem).map(m => m.name))
	const name = (w: Wire) => `${w.ends.join(" – ")}${w.network ? ` on ${w.network}` : ""}`
	const between = all.filter(w => !w.ends.some(e => dead.has(e)))
	return [
		...[...dead].map(n => `${n} does not answer`),
		...vms.filter(vm => vm.unplaced).map(vm => `${vm.name} ${vm.reason}`),
		...between.filter(w => w.state === "lost").map(w => `The link ${name(w)} is lost since ${clock(w.since)}`),
		...vms.filter(vm => vm.failure).map(vm => `${vm.name} did not start: ${vm.failure}`),
		...between
			.filter(w => w.state === "weak")
			.map(w => `The link ${name(w)} loses ${Math.round(w.loss)} % of its packets`),
	]
}

const svg = (tag: string, props: Record<string, string | number>, text?: string): SVGElement => {
	const e = document.createElementNS("http://www.w3.org/2000/svg", tag)
	for (const [k, v] of Object.entries(props)) e.setAttribute(k, String(v))
	if (text) e.textContent = text
	return e
}

// edge is where a line leaves a box that begins beside its middle.
function edge(box: Box, ox: number, oy: number, dx: number, dy: number): [number, number] {
	const x = dx ? ((Math.sign(dx) * box.width) / 2 - ox) / dx : Infinity
	const y = dy ? ((Math.sign(dy) * box.height) / 2 - oy) / dy : Infinity
	const part = Math.max(0, Math.min(x, y, 0.5))
	return [box.x + ox + dx * part, box.y + oy + dy * part]
}

// draw fills a picture with lines between boxes, which have their middle, width and height. The
// words beside them name the network where there are several.
export function draw(picture: SVGElement, all: Wire[], boxes: Map<string, Box>, labels: boolean): void {
	const pairs = new Map<string, Wire[]>()
	for (const w of all) {
		const key = w.ends.join("\n")
		pairs.set(key, [...(pairs.get(key) ?? []), w])
	}
	const lines: SVGElement[] = [],
		words: SVGElement[] = []
	for (const list of pairs.values()) {
		const [a, b] = list[0]!.ends.map(e => boxes.get(e))
		if (!a || !b) continue
		const dx = b.x - a.x,
			dy = b.y - a.y
		const long = Math.hypot(dx, dy) || 1
		list.forEach((w, i) => {
			const off = 12 * (i - (list.length - 1) / 2)
			const ox = (-dy / long) * off,
				oy = (dx / long) * off
			const [x1, y1] = edge(a, ox, oy, dx, dy)
			const [x2, y2] = edge(b, ox, oy, -dx, -dy)
			lines.push(svg("line", {"data-link": w.state, x1, y1, x2, y2}))
		})
		const [x1, y1] = edge(a, 0, 0, dx, dy)
		const [x2, y2] = edge(b, 0, 0, -dx, -dy)
		const at = dx && dy ? 0.42 : 0.5 // diagonals cross in their middle
		const told = list.filter(w => labels || w.state !== "up")
		for (const [i, w] of told.entries()) {
			words.push(
				svg(
					"text",
					{"data-link": w.state, x: x1 + (x2 - x1) * at, y: y1 + (y2 - y1) * at + 4 + 16 * (i - (told.length - 1) / 2)},
					list.length > 1 && w.network ? `${w.network}: ${condition(w)}` : condition(w),
				),
			)
		}
	}
	picture.replaceChildren(...lines, ...words)
}
