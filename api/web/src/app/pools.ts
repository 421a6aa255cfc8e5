// The dialogs of cluster pools and of their volumes.
import {button, h, type Child} from "../dom.js"
import {any, call, path} from "../api.js"
import {may} from "../state.js"
import {ask, say} from "../talk.js"
import {field, named, select, volumeName} from "./fields.js"
import {degradedVolumes, routeMatrix, type LUN, type PoolDetails} from "./routes.js"

// Volume is an item of GET /v1/volumes.
interface Volume {
	name: string
	version: string
	"in-use": boolean
	"used-by"?: string[]
	snapshot?: boolean
	copies?: number
	"current-copies"?: number
	template?: boolean
	base?: string
}

const lunHelp = "SAN/NUMBER, or NODE:DISK for a node's own disk or partition."
const lunInput = (placeholder: string): HTMLInputElement => h("input", {required: true, placeholder, autocapitalize: "none", spellcheck: "false"})
const check = (box: HTMLInputElement, label: string): HTMLElement => h("label", {class: "check"}, box, label)
const eraseLabel = "Also if there is data on it, which is lost"

// copiesField chooses a number of copies. usual, if given, names the choice that leaves it to the node.
export function copiesField(usual?: string, now?: number): {element: HTMLElement, value: () => number | undefined} {
	const list = select([...(usual ? [["", usual] as [string, string]] : []), ...named(["1", "2", "3"])], now?.toString())
	return {element: field("Copies", list, "Each lies in another SAN or node."), value: () => Number(list.value) || undefined}
}

export function createPool(): void {
	const name = h("input", {required: true, maxlength: 63, autocapitalize: "none", spellcheck: "false"})
	const luns = lunInput("array/1 node2:sdb")
	const copies = copiesField("1 with one SAN, else 2")
	const erase = h("input", {type: "checkbox"})
	void ask("New cluster pool", h("div", null, field("Name", name), field("LUNs", luns, `With spaces between them. Each is ${lunHelp}`), copies.element, check(erase, eraseLabel)), "Create", {
		result: () => call("POST", "pools", {name: name.value, luns: luns.value.split(/[\s,]+/).filter(Boolean), copies: copies.value(), erase: erase.checked}),
	})
}

export function addLUN(pool: string): void {
	const lun = lunInput("array/2")
	const erase = h("input", {type: "checkbox"})
	void ask(`Add a LUN to ${pool}`, h("div", null, field("LUN", lun, lunHelp), check(erase, eraseLabel)), "Add", {
		result: () => call("POST", path("pools", pool, "add"), {lun: lun.value.trim(), erase: erase.checked}),
	})
}

function removeLUN(pool: string, l: LUN): void {
	void ask(`Remove ${l.name} from ${pool}?`, "Volumes lose the copies that they have on it. It is refused if one would lose its last.", "Remove", {
		danger: true, result: () => call("POST", path("pools", pool, "remove"), {lun: l.name}),
	})
}

// poolHealth shows the routes and the degraded volumes of a cluster pool.
export const poolHealth = (p: PoolDetails): Child => [
	routeMatrix(p, l => may("administer") && button("Remove", () => removeLUN(p.name, l), {class: "quiet", "aria-label": `Remove ${l.name}`})),
	degradedVolumes(p),
]

// copiesOf is the cell of a volume in a cluster pool.
export function copiesOf(v: Volume): Child {
	const current = v["current-copies"] ?? 0
	const text = `${current}/${v.copies}`
	const look = current < (v.copies ?? 0) ? "wrong" : ""
	if (v.snapshot || !may("administer")) return h("span", {class: look}, text)
	return button(text, () => setCopies(v), {class: `quiet ${look}`, "aria-label": `Copies of ${v.name}`, title: "Change the number of copies"})
}

export const kindOf = (v: Volume): string => v.template ? "template" : v.base ? `linked clone of ${v.base.slice(v.base.indexOf("/") + 1)}` : ""

// volumeButtons clone a volume, and make it a template. pools are those that can take a clone.
export const volumeButtons = (v: Volume, pools: string[]): Child => [
	(!v["in-use"] || v.template) && button("Clone", () => clone(v, pools), {"aria-label": `Clone ${v.name}`}),
	!!v.copies && !v["in-use"] && !v.snapshot && !v.template && !v.base && button("Make a template", () => makeTemplate(v), {"aria-label": `Make ${v.name} a template`}),
]

function setCopies(v: Volume): void {
	const copies = copiesField(undefined, v.copies)
	void ask(`Copies of ${v.name}`, copies.element, "Change", {result: () => call("PUT", path("volumes", v.name, "copies"), {copies: copies.value()}, any)})
}

function makeTemplate(v: Volume): void {
	const users = v["used-by"] ? ` VMs that use it, and cannot start if they write to it: ${v["used-by"].join(", ")}.` : ""
	void ask(`Make ${v.name} a template?`, `It becomes read-only, and can have linked clones. This cannot be undone.${users}`, "Make it a template", {
		danger: true, result: () => call("POST", path("volumes", v.name, "template"), undefined, v.version),
	})
}

function clone(v: Volume, pools: string[]): void {
	const pool = select(named(pools), v.name.slice(0, v.name.indexOf("/")))
	const name = volumeName()
	const full = h("input", {type: "checkbox"})
	const linked = v.template && [h("p", {class: "hint"}, "In its own pool it gets a linked clone, which takes no time and no space."), check(full, "Copy all data instead")]
	void ask(`Clone ${v.name}`, h("div", null, field("Pool", pool), field("Name", name), linked), "Clone", {
		result: async () => {
			await call("POST", path("volumes", v.name, "clone"), {name: `${pool.value}/${name.value}`, full: full.checked})
			say(`${pool.value}/${name.value} is being made.`)
		},
	})
}
