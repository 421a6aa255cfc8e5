// The frame of the page: login, navigation, and the view that the address names.
import {button, fill, h, link, text, to} from "./dom.js"
import {call, get, onLoggedOut, visit, visiting} from "./api.js"
import {connect, disconnect, listen, state} from "./state.js"
import {percent, size} from "./format.js"
import {closeDialogs, errorList, say} from "./talk.js"
import {tray} from "./tasks.js"
import {login} from "./login.js"
import {vmList} from "./vms.js"
import {vmView} from "./vm.js"
import {vmForm} from "./form.js"
import {storageView} from "./storage.js"
import {networkView} from "./network.js"
import {logView} from "./log.js"
import {nodeView} from "./node.js"
import {clusterView} from "./cluster.js"

const views = [
	["vms", "VMs", vmList],
	["storage", "Storage", storageView],
	["network", "Network", networkView],
	["log", "Log", logView],
	["node", "Node", nodeView],
	["cluster", "Cluster", clusterView],
]

// A view is a function of the rest of the address. It gives {title, element, close},
// and close ends what it listens to.
function choose(name, ...rest) {
	if (name === "new") return vmForm()
	if (name === "vms" && rest.length) return rest[1] === "edit" ? vmForm(rest[0]) : vmView(...rest)
	return (views.find(v => v[0] === name) ?? views[0])[2](...rest)
}

let current = null
const main = h("main", {id: "main", tabindex: "-1"})

function show() {
	const path = location.hash.replace(/^#\/?/, "").split("/").map(decodeURIComponent)
	if (current?.stay?.(path)) return
	current?.close?.()
	closeDialogs()
	current = choose(...path)
	fill(main, current.element)
	document.title = `${current.title} - ${state.node?.name ?? "Ringo"}`
	for (const a of document.querySelectorAll("nav a")) {
		const here = a.dataset.view === path[0] || a.dataset.view === "vms" && (path[0] === "new" || !path[0])
		a.toggleAttribute("aria-current", here)
	}
	window.scrollTo(0, 0)
}

function frame() {
	const name = h("strong", null, state.node.name)
	const others = h("span")
	get("cluster").then(c => fill(others, c.members.length > 1 && nodes(c.members))).catch(() => {}) // it is in none
	const load = h("span", {class: "load"})
	const lost = h("p", {class: "lost", role: "status", hidden: true}, "No connection to the node. This page goes on by itself when it answers.")
	const short = h("p", {class: "lost", role: "status", hidden: true})
	const update = kind => {
		if (kind === "connection") lost.hidden = state.connected
		text(short, (state.loads?.warnings ?? []).map(w => `Warning: ${w}.`).join(" "))
		short.hidden = !state.connected || !short.textContent
		const l = state.loads?.node
		if (l) text(load, `CPU ${percent(l.cpu / Math.max(1, state.node.machine["guest-cpus"]))} · RAM ${size(l.memory)} of ${size(state.node.memory.total)}`)
	}
	listen(update)
	const who = state.session
	fill(document.body,
		h("a", {class: "skip", href: "#main", onclick: e => { e.preventDefault(); main.focus() }}, "To the content"),
		h("header", null,
			h("a", {class: "brand", href: to("vms")}, h("img", {src: "icon.svg", alt: ""}), name), others, load,
			h("span", {class: "who"}, `${who.user} (${who.role})`, button("Log out", logout, {class: "quiet"}))),
		h("nav", {"aria-label": "Views"}, views.map(([id, label]) => {
			const a = link(label, id)
			a.dataset.view = id
			return a
		})),
		lost, short, errorList(), main, tray())
	update("connection")
	lost.hidden = true
}

// nodes chooses the node that the page shows.
function nodes(members) {
	const list = h("select", {"aria-label": "Node", onchange: () => visit(list.value)},
		members.filter(m => !m.witness).map(m => h("option", {value: m.name, selected: m.name === state.node.name}, m.name)))
	return list
}

async function logout() {
	await call("POST", "logout").catch(say)
	start()
}

let starting = false

// start shows the login, or what the address names if the user is known.
async function start() {
	if (starting) return
	starting = true
	disconnect()
	current?.close?.()
	current = null
	try {
		state.session = await get("session").catch(e => {
			if (e.status !== 401) throw e
			return null
		})
		if (!state.session) {
			closeDialogs()
			fill(document.body, login(start))
			return
		}
		const [node, tasks] = await Promise.all([get("node"), get("tasks")])
		state.node = node
		state.tasks = new Map(tasks.map(t => [t.id, t])) // those that have ended are not reported again
		state.vms.clear()
		connect()
		frame()
		show()
	} catch (e) {
		fill(document.body, h("div", {class: "login"}, h("h1", null, "Ringo"), h("p", {role: "alert"}, e.message), button("Try again", start), visiting() && button("Back to the node that answers", () => visit())))
	} finally {
		starting = false
	}
}

onLoggedOut(() => { if (state.session) start() })
addEventListener("hashchange", () => { if (state.session) show() })
start()
