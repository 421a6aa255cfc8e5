// A VM's CD drives in its overview, where media are inserted and ejected.
import {button, h, table, type Child} from "../dom.js"
import {any, call, get, path} from "../api.js"
import {may} from "../state.js"
import {ask, say} from "../talk.js"
import {mediumChoice, type CDROM, type Media} from "./firmware.js"

// VM is what this needs of GET /v1/vms/NAME.
interface VM {
	name: string
	definition: {cdroms?: CDROM[]}
}

const describe = (d: CDROM): string =>
	d.volume ? `volume ${d.volume}` : d.san ? `LUN ${d.san}` : d.device ? `disk ${d.device}` : d.image ? `image ${d.image}` : ""

// cdromSection lists the drives, if the VM has any.
export function cdromSection(vm: VM): Child {
	const rows = (vm.definition.cdroms ?? []).map((drive, n) => [
		String(n), describe(drive) || "empty",
		may("administer") && h("span", {class: "buttons"},
			button("Insert", () => void insert(vm, n).catch(say)),
			describe(drive) && button("Eject", () => void eject(vm, n))),
	])
	return rows.length > 0 && h("section", {class: "cdroms"}, h("h2", null, "CD drives"), table(["Drive", "Medium", ""], rows, ""))
}

// Whoever presses a button means the drive, whatever else has changed in the VM meanwhile.
const change = (vm: VM, drive: number, medium?: CDROM) =>
	call(medium ? "PUT" : "DELETE", path("vms", vm.name, "cdroms", String(drive)), medium, any)

async function available(): Promise<Media> {
	const list = (what: string) => get<{name: string, problem?: string}[]>(what).then(all => all.filter(x => !x.problem).map(x => x.name))
	const [allVolumes, pools, files] = await Promise.all([list("volumes"), list("pools"), list("files")])
	return {allVolumes, pools, files}
}

async function insert(vm: VM, drive: number): Promise<void> {
	const media = await available()
	if (!media.allVolumes.length && !media.pools.length && !media.files.length) throw new Error("There is nothing to insert. Create a pool for the ISO first.")
	const choice = mediumChoice({}, media, false)
	await ask(`Insert into CD drive ${drive} of ${vm.name}`, h("div", {class: "row"}, choice.fields), "Insert", {
		result: async () => change(vm, drive, await choice.value()),
	})
}

function eject(vm: VM, drive: number): Promise<unknown> {
	return ask(`Eject CD drive ${drive} of ${vm.name}?`, "The guest loses the medium, also if it still uses it.", "Eject", {result: () => change(vm, drive)})
}
