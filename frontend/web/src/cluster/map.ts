// The map of a cluster: its nodes with their VMs, and the links between them. A VM is moved by
// dragging it to another node.
import {api, hasStatus, type Schema} from "../api"
import {button, fill, h, refill, text} from "../dom"
import {hasFailed, lookOf, percent, size, stateOf, to} from "../format"
import {problemsOf} from "../remedies"
import {may, visit} from "../state"
import {say} from "../ui/notes"
import {busy, draggable} from "./drag"
import {cancel, key, learn, type Move, moves, onMoves, send} from "./moves"
import {bySite, siteOf, siteSummary} from "./sites"
import {draw, milliseconds, troubles, type Wire, wires} from "./wires"

type Cluster = Schema["Cluster"]
type Member = Schema["Member"]
type VM = Schema["ClusterVM"]

// Owner is what a card knows of its map.
interface Owner {
	show(): void
	cards(): Map<string, HTMLElement>
}

// rings are the rows in which so many nodes stand around a middle that stays free. Of more
// nodes only the lost links are drawn.
const rings = [[1], [1], [2], [1, 2], [2, 2], [1, 2, 2], [2, 2, 2], [1, 2, 2, 2], [2, 2, 2, 2]]

const most = {ring: 12, crowd: 6, spots: 60} // VMs of a node that are shown at first

// kindOf chooses the layout. In a large cluster each VM is a spot, and the button of its node shows the names.
function kindOf({members, vms}: Cluster): keyof typeof most {
	if (members.length < rings.length) return "ring"
	return members.length <= 16 && vms.length <= 2 * most.crowd * members.length ? "crowd" : "spots"
}

const mostLines = 100
const mostTroubles = 5
const asked = 8 // nodes that are asked when a drag begins; others are when the VM is over them

const open = new Set<string>() // nodes of which all VMs are shown

// clusterMap gives the element, update(cluster), and close. load is called when a VM has moved.
export function clusterMap(load: () => void) {
	const picture = document.createElementNS("http://www.w3.org/2000/svg", "svg")
	picture.setAttribute("aria-hidden", "true") // the list of troubles and the table say it in words
	const place = h("div")
	const plan = h("div", {class: "plan"}, picture, place)
	const news = h("ul", {class: "troubles", "aria-live": "polite"})
	const peace = h("p", {class: "hint"})
	const sites = h("p", {class: "hint"})
	const element = h(
		"section",
		{class: "map", "aria-label": "Map"},
		news,
		peace,
		sites,
		plan,
		may("administer") && h("p", {class: "hint"}, "Drag a VM to another node to migrate it."),
	)
	let c: Cluster // from the first update on
	let drawn = "" // the cluster as it is shown
	let all: Wire[] = []
	let near = "" // the node under the pointer or with the focus

	const cards = () =>
		new Map([...place.querySelectorAll<HTMLElement>("[data-node]")].map(e => [e.dataset.node ?? "", e]))
	const lines = () => {
		const from = plan.getBoundingClientRect()
		const boxes = new Map(
			[...cards()].map(([name, e]) => {
				const r = e.getBoundingClientRect()
				return [
					name,
					{x: r.left + r.width / 2 - from.left, y: r.top + r.height / 2 - from.top, width: r.width, height: r.height},
				]
			}),
		)
		const dead = new Set(c.members.filter(m => m.problem).map(m => m.name))
		const crowd = c.members.length >= rings.length
		const shown = crowd
			? all.filter(w => w.state === "lost" && !w.ends.some(e => dead.has(e))).slice(0, mostLines)
			: all
		draw(picture, shown, boxes, c.members.length < 7)
	}
	// trips shows in each card how far it is from the one that somebody looks at.
	const trips = () => {
		const crowd = c.members.length >= rings.length
		for (const [name, card] of cards()) {
			const w = crowd && near !== name ? all.find(w => w.ends.includes(name) && w.ends.includes(near)) : null
			const e = card.querySelector<HTMLElement>(".trip")!
			e.textContent = !w ? "" : w.state === "lost" ? "no link" : w.trip ? milliseconds(w.trip) : ""
			e.dataset.link = w?.state ?? ""
		}
	}
	const look = (e: Event) => {
		const name = (e.target as Element).closest<HTMLElement>("[data-node]")?.dataset.node ?? ""
		if (name === near || busy()) return
		near = name
		trips()
	}
	plan.addEventListener("pointerover", look)
	plan.addEventListener("focusin", look)

	const show = () => {
		if (!c || busy()) return
		const found = troubles(c, all)
		const told = found.slice(0, mostTroubles)
		if (found.length > told.length) told.push(`and ${found.length - told.length} more, in the tables below`)
		if ([...news.children].map(e => e.textContent).join("\n") !== told.join("\n"))
			fill(
				news,
				told.map(t => h("li", null, t)),
			)
		text(peace, found.length ? "" : calm(all))
		text(sites, siteSummary(c))
		const ring = rings[c.members.length]
		const make = (m: Member) => card(c, m, {show, cards})
		plan.className = ring ? "plan ring" : kindOf(c) === "spots" ? "plan crowd spots" : "plan crowd"
		if (ring) {
			let at = 0
			refill(
				place,
				ring.map((n, i) => {
					const edge = n === 2 && ring.length > 2 && (i === 0 || i === ring.length - 1)
					const members = c.members.slice(at, at + n)
					at += n
					return h("div", {class: edge ? "row inner" : "row"}, members.map(make))
				}),
			)
		} else refill(place, c.members.map(make))
		trips()
		lines()
	}
	const progress = () => {
		const shown = [...place.querySelectorAll<HTMLElement>("[data-move]")]
		const same = shown.length === moves.size && shown.every(e => moves.has(e.dataset.move!))
		if (!same) return show()
		for (const e of shown) {
			const {part} = moves.get(e.dataset.move!)!
			e.querySelector("progress")!.value = part
			text(e.querySelector(".much")!, percent(100 * part))
		}
	}
	const end = onMoves(over => {
		if (!over) return progress()
		drawn = ""
		load()
	})
	const watch = new ResizeObserver(() => {
		if (c) lines()
	})
	watch.observe(plan)
	return {
		element,
		update(cluster: Cluster) {
			const now = JSON.stringify(cluster)
			if (now === drawn || busy()) return // the next poll brings it again
			drawn = now
			c = {...cluster, members: bySite(cluster.members)}
			all = wires(c.links ?? [])
			learn(c.moves ?? [])
			show()
		},
		close() {
			end()
			watch.disconnect()
		},
	}
}

// calm is said when nothing is wrong.
function calm(all: Wire[]): string {
	const trips = all.filter(w => w.state === "up").map(w => w.trip)
	const none = all.filter(w => w.state === "unmeasured").length
	const [least, most] = [Math.min(...trips), Math.max(...trips)].map(milliseconds)
	const which = trips.length === 1 ? "The link is" : `${none ? "" : "All "}${trips.length} links are`
	return [
		trips.length &&
			`${which} up, with ${trips.length === 1 ? "a round trip" : "round trips"} of ${least === most ? least : `${least} to ${most}`}.`,
		none && `${none} ${none === 1 ? "link is" : "links are"} not measured.`,
	]
		.filter(Boolean)
		.join(" ")
}

// part is a bar for what is in use, from 0 to 1.
const part = (name: string, much: number, words: string) =>
	h(
		"span",
		{class: "part", title: `${name}: ${words}`},
		h("span", null, name),
		h(
			"span",
			{class: much > 0.9 ? "bar full" : "bar"},
			h("span", {style: `width: ${Math.round(100 * Math.min(1, much))}%`}),
		),
	)

function card(c: Cluster, m: Member, map: Owner): HTMLElement {
	const coming = [...moves.values()].filter(x => x.to === m.name)
	const vms = c.vms
		.filter(vm => vm.node === m.name && !coming.some(x => x.vm === vm.name))
		.sort((a, b) => +hasFailed(b) - +hasFailed(a))
	const kind = kindOf(c)
	const on = vms.filter(vm => vm.state === "running").length
	const state = m.problem
		? "does not answer"
		: m.witness
			? "witness"
			: m.away
				? "in maintenance mode"
				: kind === "spots"
					? `${on}/${vms.length} on`
					: `${on} of ${vms.length} running`
	const all = open.has(m.name)
	const shown = all ? vms : vms.slice(0, most[kind])
	const more = all
		? "Less"
		: kind === "spots" && vms.length
			? "…"
			: vms.length > shown.length
				? `${vms.length - shown.length} more`
				: ""
	const used = m.memory.total ? 1 - (m.memory.free - (m.memory.overcommit?.wanted ?? 0)) / m.memory.total : 0
	return h(
		"article",
		{
			"data-node": m.name,
			"data-side": c.members.indexOf(m) % 2 ? "right" : "left",
			class: m.problem ? "node dead" : m.health.problems.length ? "node ill" : "node",
			"aria-label": m.name,
		},
		h(
			"div",
			{class: "title"},
			m.problem || m.witness
				? h("strong", {title: m.name}, m.name)
				: button(m.name, () => visit(m.name, "#/node"), {class: "quiet", title: m.name}),
			more &&
				button(
					more,
					() => {
						open.delete(m.name) || open.add(m.name)
						map.show()
					},
					{class: "quiet", "aria-label": `${all ? "Less" : "All"} VMs of ${m.name}`},
				),
		),
		h("div", {class: "how", title: m.problem || problemsOf(m.health).join("; ")}, state, h("span", {class: "trip"})),
		siteOf(c, m),
		!m.problem &&
			!m.witness &&
			h(
				"div",
				{class: "parts"},
				part("CPU", m.load.cpu / 100 / Math.max(1, m.cpus), percent(m.load.cpu / Math.max(1, m.cpus))),
				part("RAM", used, `${size(m.memory.free)} of ${size(m.memory.total)} free`),
			),
		h(
			"div",
			{class: "chips"},
			coming.map(arriving),
			shown.map(vm => chip(c, vm, map, kind === "spots" && !all)),
		),
		h("p", {class: "why"}),
	)
}

// arriving is a VM that is on its way to a node.
const arriving = (m: Move) =>
	h(
		"span",
		{class: "chip arriving", "data-move": key(m.vm, m.from)},
		h("span", null, m.vm),
		h("progress", {max: 1, value: m.part, "aria-label": `${m.vm} migrates to ${m.to}`}),
		h("span", {class: "much"}, percent(100 * m.part)),
		m.task &&
			may("administer") &&
			button("×", () => cancel(m), {class: "quiet", "aria-label": `Cancel the migration of ${m.vm}`}),
	)

function chip(c: Cluster, vm: VM, map: Owner, spot: boolean): HTMLElement {
	const leaves = moves.has(key(vm.name, vm.node ?? ""))
	const movable = vm.state === "running" && may("administer") && !leaves
	const e = button(vm.name, () => visit(vm.node ?? c.self, to("vms", vm.name)), {
		class: `chip state ${lookOf(vm)}${movable ? " movable" : ""}${leaves ? " leaving" : ""}${spot ? " spot" : ""}`,
		disabled: vm.state === "unknown",
		title: `${vm.name}: ${stateOf(vm)}, ${size(vm.memory)}${movable ? "; drag it to another node to migrate it" : ""}`,
	})
	if (movable) carry(e, c, vm, map)
	return e
}

// obstacle is what is known to be in a VM's way without asking the node.
function obstacle(m: Member, vm: VM): string {
	if (m.name === vm.node) return "it is here"
	if (m.problem) return "this node does not answer"
	if (m.witness) return "this node only votes"
	if (vm.protection?.strict && !vm.protection.nodes?.includes(m.name)) return "it may not run on this node"
	if (m.away) return "this node is in maintenance mode"
	if (!vm.load?.dynamic && m.memory.free < vm.memory)
		return `it needs ${size(vm.memory)} of memory, and ${size(m.memory.free)} are free`
	return ""
}

// carry lets a VM be dragged to another node. Nodes that cannot take it say why.
function carry(element: HTMLElement, c: Cluster, vm: VM, map: Owner): void {
	let found = new Map<string, string | null>() // what is in the way, by node; null: nobody knows yet
	let all = new Map<string, HTMLElement>()
	const tell = (name: string) => {
		const why = found.get(name)
		const e = all.get(name)
		if (!e) return
		e.classList.toggle("no", !!why && name !== vm.node)
		e.classList.toggle("yes", why === "")
		e.querySelector(".why")!.textContent = why && name !== vm.node ? why : ""
	}
	const ask = (name: string) => {
		if (found.has(name)) return
		const now = found
		now.set(name, null)
		api("GET /v1/vms/{name}/obstacles", {name: vm.name, node: vm.node, query: {to: name}})
			.then(
				list => list.join("; "),
				(e: Error) => (hasStatus(e, 404) ? null : e.message),
			)
			.then(why => {
				now.set(name, why)
				if (now === found) tell(name)
			})
	}
	draggable(element, "[data-node]", {
		begin() {
			found = new Map()
			all = map.cards()
			for (const m of c.members) {
				const why = obstacle(m, vm)
				if (why) found.set(m.name, why)
				else if (c.members.length <= asked) ask(m.name)
				tell(m.name)
			}
		},
		over(target) {
			for (const e of all.values()) e.classList.toggle("over", e === target)
			if (target) ask(target.dataset.node!)
		},
		end() {
			for (const e of all.values()) e.classList.remove("over", "yes", "no")
		},
		drop(target) {
			const name = target.dataset.node!
			if (name === vm.node) return map.show()
			const why = found.get(name)
			if (why) say(new Error(`${vm.name} cannot migrate to ${name}: ${why}`))
			else send(vm, {to: name}).catch(say)
			map.show()
		},
	})
}
