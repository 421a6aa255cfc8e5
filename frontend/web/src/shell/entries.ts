// What the palette finds for a search.
import {stateOf, to} from "../format"
import {arrival, changed, may, nodes, visit} from "../state"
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

// search returns the best entries first. inView has the result of controlsInView, and shown is that view.
export function search(text: string, inView: Entry[], shown?: View): Entry[] {
	const words = text.toLowerCase().split(/\s+/).filter(Boolean)
	if (!words.length) return places()
	const create = may("create") ? [{label: "New VM", where: "VMs", run: newVM}] : []
	const elsewhere = allowedViews()
		.filter(v => v !== shown)
		.flatMap(commandsOf)
	const general = [...places(), ...inView, ...create, ...elsewhere].filter(e =>
		words.every(w => begins(`${e.label} ${e.where}`, w)),
	)
	const inLabel = (e: Entry) => words.filter(w => begins(e.label, w)).length
	const {exact, others} = ofVMs(words)
	return [...exact, ...general.sort((a, b) => inLabel(b) - inLabel(a)), ...others].slice(0, maxEntries)
}
