// Dynamic memory in the form of a VM, and among the facts of a VM and of a node.
import {facts, fill, h, type Child} from "../dom.js"
import {size} from "../format.js"
import {bytes, field} from "./fields.js"

// Keys are those of a definition that concern memory.
interface Keys {
	memory: number
	"memory-min"?: number
	"memory-max"?: number
	"memory-buffer"?: number
	"memory-weight"?: number
	"memory-group"?: string
}

type Dynamic = Record<"size" | "demand" | "target" | "active" | "compressed" | "stored" | "reserved" | "swap-backing" | "unbacked" | "evicted" | "refaulted" | "stalled", number>

interface VM {
	definition: Keys
	load: {dynamic?: Dynamic}
}

interface Node {
	memory: {free: number, overcommit?: Record<"lent" | "wanted" | "swap" | "unbacked-limit", number>}
	load: {dynamic?: Dynamic}
}

const step = 2 * 2 ** 20
const leastMinimum = 64 * 2 ** 20

const range = (d: Keys): [number, number] => [d["memory-min"] ?? d.memory, d["memory-max"] ?? d.memory]

export const isDynamic = (d: Keys): boolean => range(d)[0] < range(d)[1]

// waitsForMemory is true of a VM, or of one in the list of a cluster, that shows this as its state.
export const waitsForMemory = (vm: {waiting?: string}): boolean => vm.waiting === "waiting for memory"

// memoryFields are the keys of dynamic memory. memory gives what the form has for that key.
export function memoryFields(d: Keys, memory: () => number): {element: HTMLElement, apply<D extends Keys>(next: D): D} {
	const place = h("div")
	const dynamic = h("input", {type: "checkbox", checked: isDynamic(d), onchange: () => draw()})
	let read = (): Partial<Keys> => ({})
	const draw = (): void => {
		read = () => ({})
		fill(place)
		if (!dynamic.checked) return
		const [from, to] = isDynamic(d) ? range(d) : [Math.min(memory(), Math.max(leastMinimum, memory() / 4)), memory()]
		const [least, most] = [bytes(from, step), bytes(to, step)]
		const buffer = h("input", {type: "number", min: 0, max: 1000, required: true, value: d["memory-buffer"] ?? 20})
		const weight = h("input", {type: "number", min: 1, required: true, value: d["memory-weight"] ?? 100})
		const group = h("input", {value: d["memory-group"] ?? "", maxlength: 63, autocapitalize: "none", spellcheck: "false"})
		fill(place,
			field("Minimum", least.element, "Is reserved in RAM. The rest needs the node's swap."),
			field("Maximum", most.element, "Memory is hot-added up to this."),
			field("Buffer", buffer, "Headroom above the guest's demand, in percent."),
			field("Weight", weight, "Its share against other VMs when RAM is short."),
			field("Group", group, "VMs of a group trust each other: their equal pages are stored once."))
		// A limit that was not edited gives way to a memory that has passed it.
		const limit = (value: number, was: number, passed: boolean): number | undefined => value === memory() || passed && value === was ? undefined : value
		read = () => ({
			"memory-min": limit(least.value, from, memory() < from), "memory-max": limit(most.value, to, memory() > to),
			"memory-buffer": +buffer.value, "memory-weight": +weight.value, "memory-group": group.value || undefined,
		})
	}
	draw()
	const none = {"memory-min": undefined, "memory-max": undefined, "memory-buffer": undefined, "memory-weight": undefined, "memory-group": undefined}
	return {
		element: h("div", null, h("label", {class: "check"}, dynamic, "Dynamic memory"), place),
		apply: next => ({...next, ...none, ...read()}),
	}
}

const usage = (m?: Dynamic): [string, Child][] => !m ? [] : [
	["Demand", `${size(m.demand)} of ${size(m.size)}`], ["Target", size(m.target)], ["Working set", size(m.active)],
	["Compressed", m.compressed > 0 && `${size(m.compressed)} in ${size(m.stored)} of RAM`],
	["Backing", `${size(m.reserved)} reserved, ${size(m["swap-backing"])} of swap, ${size(m.unbacked)} unbacked`],
	["Paging", `${size(m.evicted)} evicted, ${size(m.refaulted)} fetched back, stalled for ${m.stalled.toFixed(1)} s`],
]

const section = (list: [string, Child][]): HTMLElement => h("section", null, h("h2", null, "Dynamic memory"), facts(list))

// vmMemory is a section about a dynamic VM.
export function vmMemory({definition: d, load}: VM): Child {
	return isDynamic(d) && section([
		["Range", range(d).map(size).join(" to ")], ["Buffer", `${d["memory-buffer"] ?? 20} %`], ["Weight", `${d["memory-weight"] ?? 100}`],
		["Group", d["memory-group"]], ...usage(load.dynamic),
	])
}

// nodeMemory is a section about a node that has swap or dynamic VMs.
export function nodeMemory({memory: {free, overcommit: o}, load: {dynamic}}: Node): Child {
	const left = (all: number, used = 0): Child => all > 0 && `${size(all)}, ${size(Math.max(0, all - used))} free`
	return o && section([
		["Free memory", `${size(free)}, of which dynamic VMs have ${size(o.lent)} and want ${size(o.wanted)}`], ...usage(dynamic),
		["Swap", left(o.swap, dynamic?.["swap-backing"]) || "none"], ["May be unbacked", left(o["unbacked-limit"], dynamic?.unbacked)],
	])
}
