// What the palette finds for a search.
import {api, serving} from "../api"
import {stateOf, to} from "../format"
import {addressOfNetwork} from "../node/networks"
import {arrival, changed, may, nodes, seesNode, visit} from "../state"
import {addressOf, homeOf} from "../storage/all"
import type {Command} from "../ui/commands"
import {fromAfar} from "../vm/commands"
import {allVMs, type Listed, show} from "../vm/inventory"
import {newVM} from "../vm/list"
import {allowedViews, type View} from "./views"

export interface Entry extends Command {
	where: string // such as the view or the VM that it belongs to
}

const maxEntries = 50
const maxVMs = 20

// A word matches the beginning of any word of a label, and any part of what names a VM.
const begins = (label: string, word: string): boolean => ` ${label.toLowerCase()}`.includes(` ${word}`)
const names = (vm: Listed, word: string): boolean =>
	[vm.name, ...(vm.tags ?? []), ...(vm.addresses ?? [])].some(text => text.toLowerCase().includes(word))

const go = (view: string) => () => {
	location.hash = view
}

// commandsOf returns a view's commands, each of which shows that view first.
const commandsOf = (view: View): Entry[] =>
	(view.commands?.() ?? []).map(({label, refusal}) => ({
		label,
		refusal,
		where: view.label,
		async run() {
			await arrival(go(to(view.id)))
			changed("command", label)
		},
	}))

// controlsInView returns the buttons and tabs of the view that is shown, also those in closed menus.
export const controlsInView = (): Entry[] =>
	[...document.querySelectorAll<HTMLElement>("main :is(button, a.button, .tabs a)")].map(e => ({
		label: e.ariaLabel ?? e.textContent.trim(),
		refusal: e.matches(":disabled") ? e.title || "It cannot be done now." : undefined,
		where: e.closest("section")?.querySelector("h2")?.textContent ?? "This view",
		run() {
			if (!e.isConnected) throw new Error("The view has changed meanwhile, so nothing was done.")
			e.click()
		},
	}))

function places(): Entry[] {
	const views = allowedViews().map(v => ({label: v.label, where: "View", run: go(to(v.id))}))
	const reachable = nodes().filter(m => !m.problem)
	return [...views, ...reachable.map(({name}) => ({label: name, where: "Node", run: () => visit(name, to("node"))}))]
}

const sectionWait = 3000 // ms for which a view may load before it has a section

// reveal scrolls to the section with a title, as soon as the view has it.
function reveal(title: string): void {
	const scroll = () => {
		const heading = [...document.querySelectorAll("main h2")].find(h => h.textContent === title)
		heading?.scrollIntoView()
		if (heading) observer.disconnect()
	}
	const observer = new MutationObserver(scroll)
	observer.observe(document.body, {childList: true, subtree: true})
	setTimeout(() => observer.disconnect(), sectionWait)
	scroll()
}

const topics = (): Entry[] =>
	allowedViews().flatMap(view =>
		(view.topics ?? []).map(label => ({
			label,
			where: view.label,
			run: () => arrival(go(to(view.id))).then(() => reveal(label)),
		})),
	)

// loadResources returns an entry for each pool and each network of the cluster.
export async function loadResources(): Promise<Entry[]> {
	if (!seesNode()) return []
	const [pools, networks] = await Promise.all([
		api("GET /v1/pools", {node: serving, query: {cluster: true}}),
		api("GET /v1/networks", {node: serving, query: {cluster: true, brief: true}}),
	])
	return [
		...pools.map(p => ({label: p.name, where: homeOf(p) ? `Pool on ${homeOf(p)}` : "Pool", run: go(addressOf(p))})),
		...[...Map.groupBy(networks, n => n.name)].map(([label, namesakes]) => ({
			label,
			where: "Network",
			run: go(addressOfNetwork(namesakes)),
		})),
	]
}

// ofVMs finds the VMs that some words name, and those of their commands that the other words name.
function ofVMs(words: string[]): {exact: Entry[]; others: Entry[]} {
	const isExact = (vm: Listed) => words.includes(vm.name.toLowerCase())
	const found = allVMs()
		.map(vm => ({vm, rest: words.filter(w => !names(vm, w))}))
		.filter(({rest}) => rest.length < words.length)
		.sort((a, b) => +isExact(b.vm) - +isExact(a.vm) || a.rest.length - b.rest.length)
		.slice(0, maxVMs)
	const opening = ({vm, rest}: (typeof found)[number]): Entry[] =>
		rest.length ? [] : [{label: vm.name, where: `VM, ${stateOf(vm)}${placeOf(vm)}`, run: () => show(vm)}]
	const commands = ({vm, rest}: (typeof found)[number]): Entry[] => {
		if (!rest.length && found.length > 1) return []
		const [tabs, power, others] = fromAfar(vm)
		return (rest.length ? [...power, ...others, ...tabs] : [...tabs, ...power, ...others])
			.filter(c => rest.every(w => begins(c.label, w)))
			.map(c => ({...c, where: vm.name + placeOf(vm)}))
	}
	const entries = (some: typeof found) => [...some.flatMap(opening), ...some.flatMap(commands)]
	return {exact: entries(found.filter(f => isExact(f.vm))), others: entries(found.filter(f => !isExact(f.vm)))}
}

const placeOf = (vm: Listed): string => (vm.node && nodes().length > 1 ? ` on ${vm.node}` : "")

const wordsOf = (text: string): string[] => text.toLowerCase().split(/\s+/).filter(Boolean)

// among returns the entries that have all words of a text. An empty text has none.
export function among(all: Entry[], text: string): Entry[] {
	const words = wordsOf(text)
	return words.length ? all.filter(e => words.every(w => begins(`${e.label} ${e.where}`, w))).slice(0, maxEntries) : []
}

// search returns the best entries first. inView has the result of controlsInView, and shown is that view.
export function search(text: string, inView: Entry[], shown?: View): Entry[] {
	const words = wordsOf(text)
	if (!words.length) return places()
	const create = may("create") ? [{label: "New VM", where: "VMs", run: newVM}] : []
	const elsewhere = allowedViews()
		.filter(v => v !== shown)
		.flatMap(commandsOf)
	const general = among([...places(), ...inView, ...create, ...elsewhere, ...topics()], text)
	const inLabel = (e: Entry) => words.filter(w => begins(e.label, w)).length
	const {exact, others} = ofVMs(words)
	general.sort((a, b) => inLabel(b) - inLabel(a))
	return [...exact, ...general, ...others].slice(0, maxEntries)
}
