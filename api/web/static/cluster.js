// The cluster: its nodes, and the VMs of all of them.
import {button, fill, h, refill, table, to} from "./dom.js"
import {any, call, get, path, visit} from "./api.js"
import {may} from "./state.js"
import {percent, size, span, words} from "./format.js"
import {move} from "./actions.js"
import {finished} from "./upload.js"
import {clusterMap} from "./map.js"
import {idle} from "./drag.js"
import {condition, wires} from "./wires.js"
import {ask, say} from "./talk.js"
import {failoverCapacity} from "./app/failover.js"
import {waitsForMemory} from "./app/memory.js"
import {updateButton, updateStatus} from "./app/update.js"

export function clusterView() {
	const tables = h("div")
	const title = h("h1", null, "Cluster")
	let shown = ""
	let moved = false // a VM has ended its way, wherever it is now
	const load = async () => {
		try {
			const c = await get("cluster")
			const kind = JSON.stringify(c)
			if (kind === shown && !moved) return
			await idle()
			moved = false
			shown = kind
			title.textContent = `Cluster ${c.name}`
			map.element.hidden = c.members.length < 2
			map.update(c)
			refill(tables, nodes(c, load), c.members.length > 1 && links(c), machines(c, load))
		} catch (e) {
			if (e.status !== 404) return say(e)
			shown = ""
			map.element.hidden = true
			fill(tables, begin(load))
		}
	}
	const map = clusterMap(() => {
		moved = true
		return load()
	})
	map.element.hidden = true
	load()
	const timer = setInterval(() => { if (!document.hidden && !document.querySelector("dialog")) load() }, 3000)
	return {
		title: "Cluster", element: h("div", null, h("div", {class: "head"}, title), map.element, tables),
		close() {
			clearInterval(timer)
			map.close()
		},
	}
}

// begin is for a node that is in no cluster.
function begin(load) {
	const form = (label, words, yes, send) => async () => {
		const value = h("input", {required: true, maxlength: 255, autocapitalize: "none", spellcheck: "false"})
		if (await ask(yes, h("div", null, h("label", null, label, value), h("p", {class: "hint"}, words)), yes, {result: () => send(value.value.trim())})) load()
	}
	return h("section", null, h("p", null, "This node is in no cluster. Nodes of a cluster start the VMs of a lost one again, and each shows all of them."),
		may("administer") && h("p", {class: "buttons"},
			button("Make a cluster", form("Name", "It has only this node at first.", "Make a cluster", name => call("POST", "cluster", {name})), {class: "main"}),
			button("Join a cluster", form("Address of any node of it", "Both nodes must have keys of the same installation.", "Join a cluster", member => call("POST", "cluster/join", {member})))))
}

function nodes(c, load) {
	const voters = c.members.filter(m => m.votes)
	const role = m => [m.leads && "leads", m.votes && !m.leads && "votes", m.witness && "only votes", m.away && "in maintenance mode"].filter(Boolean).join(", ")
	return h("section", null, h("h2", null, "Nodes"),
		c.members.length > 1 && voters.length === 1 && h("p", {class: "wrong"}, `Only ${voters[0].name} votes: if it is lost, quorum is lost and all HA VMs are paused. A third node ends that, or a LUN that both reach: ringoctl cluster quorum-disk.`),
		table(["Node", "State", "CPU", "Memory", "Part", ""], c.members.map(m => [
			m.problem || m.witness ? m.name : button(m.name, () => visit(m.name, "#/node"), {class: "quiet", "aria-label": `Show ${m.name}`}),
			m.problem ? h("span", {class: "wrong"}, m.problem) : m.health.problems.length ? h("span", {class: "wrong"}, m.health.problems.join("; ")) : "up",
			m.problem ? "" : percent(m.load.cpu / Math.max(1, m.cpus)),
			m.problem ? size(m.memory.total) : `${size(m.memory.free)} of ${size(m.memory.total)} free`,
			role(m),
			may("administer") && (m.problem ? button("Remove", () => remove(m, load))
				: m.witness || c.members.length < 2 ? ""
				: m.away ? button("Resume", () => call("POST", `/v1/nodes/${path(m.name)}/cluster/resume`).then(load, say))
				: button("Drain", () => drain(m, load))),
		]), "There are none."),
		failoverCapacity(c, load), updateStatus(c, load),
		may("administer") && h("p", {class: "buttons"}, c.members.length > 1 && button("Balance", () => balance(load).catch(say)), updateButton(c, load)))
}

async function remove(m, load) {
	if (await ask(`Remove ${m.name}?`, "It never comes back as what it was. If it is only away for a while, leave it.", "Remove", {danger: true, result: () => call("DELETE", path("cluster", "members", m.name))})) load()
}

// balance moves VMs so that no node has much more load than the others, after it has said which.
async function balance(load) {
	const b = await get("cluster/balance")
	if (!b.moves.length) return say(`No VM should migrate: ${b.why}.`)
	const change = (was, is) => was === is ? is : `${was} → ${is}`
	const task = await ask("Balance the cluster?", h("div", null, h("p", null, "These VMs are live-migrated, one after the other:"),
		h("ul", null, b.moves.map(m => h("li", null, `${m.vm} from ${m.from} to ${m.to}`))),
		table(["Node", "Memory in use", "CPU"], b.nodes.map(n => [n.name, change(size(n["memory-before"] + (n["wanted-before"] ?? 0)), size(n["memory-after"] + (n["wanted-after"] ?? 0))),
			change(percent(n["cpu-before"] / Math.max(1, n.cpus)), percent(n["cpu-after"] / Math.max(1, n.cpus)))]))), "Migrate them", {result: () => call("POST", "cluster/balance", undefined, b.version)})
	if (!task) return
	load()
	await finished(task.id)
	say("The cluster is balanced.")
	load()
}

let linksOpen = false

const severity = ["lost", "weak", "unmeasured", "up"]

// links lists them all, the worst first.
function links(c) {
	const all = wires(c.links ?? []).sort((a, b) => severity.indexOf(a.state) - severity.indexOf(b.state))
	const list = () => table(["Between", "Network", "State", "For"], all.map(w => [
		w.ends.join(" – "), w.network, h("span", {"data-link": w.state}, condition(w)), span(Math.max(0, (Date.now() - new Date(w.since)) / 1000)),
	]), "There are none.")
	const place = h("div", null, linksOpen && list())
	return h("section", null, h("details", {open: linksOpen, ontoggle: e => {
		if (linksOpen === e.target.open) return
		linksOpen = e.target.open
		fill(place, linksOpen && list())
	}}, h("summary", null, h("h2", null, "Links")), place))
}

// drain sends a node's VMs away, after all have been asked whether they can go.
async function drain(m, load) {
	const send = async (check, force) => finished((await call("POST", `/v1/nodes/${path(m.name)}/cluster/drain`, {check, force})).id, "/v1/")
	// The only copy of a volume is no obstacle to a drain, but is worth a warning.
	const check = () => send(true).catch(e => send(true, true).then(() => say(e), () => { throw e }))
	const yes = await ask(`Drain ${m.name}?`, "It enters maintenance mode: its HA VMs are live-migrated to other nodes, and none is placed on it until it is resumed.", "Drain", {result: check})
	if (!yes) return
	say(`${m.name} is being drained.`)
	await send(false).catch(say)
	load()
}

function machines(c, load) {
	const act = (vm, what) => call("POST", path("vms", vm.name, what), undefined, any).then(load, say)
	const off = vm => vm.state === "stopped" || vm.state === "created"
	const waits = vm => vm.protected && !vm.node && vm.reason // it shall run, and has no node
	return h("section", null, h("h2", null, "VMs"), table(["Name", "State", "Node", "", "CPU", "Memory", "Up", ""], c.vms.map(vm => [
		vm.node && vm.state !== "unknown" ? button(vm.name, () => visit(vm.node, to("vms", vm.name)), {class: "quiet", "aria-label": `Show ${vm.name}`}) : vm.name,
		[waitsForMemory(vm) ? h("span", {class: "state waiting"}, vm.waiting) : h("span", {class: `state ${vm.state}`, title: vm.reason ?? ""}, words[vm.state] ?? vm.state), waits(vm) && h("div", {class: "hint"}, vm.reason)],
		vm.node ?? "", vm.protected ? "protected" : "", vm.state === "running" ? percent(vm.load.cpu) : "", size(vm.memory), vm.uptime ? span(vm.uptime) : "",
		h("span", {class: "buttons"},
			vm.state === "running" && (vm.protected || vm.node === c.self) && c.members.length > 1 && may("administer") && button("Migrate", () => move(vm)),
			vm.protected && off(vm) && !vm.reason && may("operate") && button("Start", () => act(vm, "start"), {class: "main"}),
			waits(vm) && may("operate") && button("Do not start", () => act(vm, "stop")),
			vm.protected && off(vm) && !vm.reason && may("administer") && button("Unprotect", () => act(vm, "unprotect")),
			!vm.protected && off(vm) && vm.node === c.self && may("administer") && button("Protect", () => call("POST", path("vms", vm.name, "protect"), {}, any).then(load, say))),
	]), "There are no VMs yet."))
}
