// The trash of the node's pools: deleted and shrunk volumes that can be restored.
import {button, fill, h, table, type Child} from "../dom.js"
import {call, get, path, Refused} from "../api.js"
import {may} from "../state.js"
import {size} from "../format.js"
import {ask, say} from "../talk.js"

// Trashed is an item of GET /v1/trash.
interface Trashed {
	id: string // POOL/ID
	name: string // POOL/NAME
	size: number
	used: number
	shrunk: boolean
	expires: string
}

// showTrash fills an element with the trash as it is now.
export async function showTrash(place: HTMLElement): Promise<void> {
	fill(place, h("h2", null, "Trash"), await content())
}

async function content(): Promise<Child> {
	try {
		return list(await get<Trashed[]>("trash"))
	} catch (e) {
		if (!(e instanceof Refused)) throw e
		// An older node of the cluster does not have the route.
		if (e.status === 404) return h("p", {class: "none"}, "This node's version of Ringo has no trash.")
		return h("p", {class: "wrong", role: "alert"}, e.message)
	}
}

function list(all: Trashed[]): Child {
	const rows = all.map(x => [
		x.name, x.shrunk ? "shrunk" : "deleted", size(x.size), size(x.used),
		h("time", {datetime: x.expires}, localTime(x.expires)),
		may("administer") && button("Restore", () => restore(x)),
	])
	return [
		table(["Volume", "Was", "Size", "Used", "Kept until", ""], rows, "The trash is empty."),
		all.length > 0 && h("p", {class: "hint"}, "A volume goes earlier if its pool needs the space."),
	]
}

// localTime writes a moment as YYYY-MM-DD HH:MM in the browser's time zone.
function localTime(iso: string): string {
	const t = new Date(iso)
	return new Date(t.getTime() - 60_000 * t.getTimezoneOffset()).toISOString().slice(0, 16).replace("T", " ")
}

function restore(x: Trashed): void {
	const pool = x.name.slice(0, x.name.indexOf("/") + 1)
	// A volume that was shrunk still has its name.
	const name = h("input", {required: true, maxlength: 63, autocapitalize: "none", spellcheck: "false",
		value: x.name.slice(pool.length) + (x.shrunk ? "-whole" : "")})
	const hint = x.shrunk && h("p", {class: "hint"}, "It becomes a new volume, with all that it had before the shrink.")
	void ask(`Restore ${x.name}`, h("div", null, h("label", null, "Name", name), hint), "Restore", {
		result: async () => {
			const volume = await call<{name: string}>("POST", path("trash", x.id, "restore"), {name: pool + name.value})
			say(`${volume.name} is restored.`)
		},
	})
}
