// The fields of a VM's form for its system, its firmware and its CD drives.
import {button, fill, h, type Child} from "../dom.js"
import {upload} from "../upload.js"
import {field, fileFor, named, select, volumeName} from "./fields.js"
import {hasScreen} from "./screen.js"

// CDROM is an item of a definition's cdroms. At most one key is set.
export type CDROM = Partial<Record<"volume" | "image" | "device" | "san", string>>

// Definition is what these fields know of a VM's.
interface Definition {
	machine?: string
	os?: string
	firmware?: string
	"secure-boot"?: boolean
	"boot-order"?: string[]
	cdroms?: CDROM[]
}

// The keys that are for a kernel which the node loads.
const noKernel = {kernel: undefined, initrd: undefined, cmdline: undefined, modules: undefined, "boot-protocol": undefined}

// firmwareFields shows them for a definition. changed is called after a choice.
export function firmwareFields(d: Definition, changed: () => void) {
	const onchange = () => {
		draw()
		changed()
	}
	const os = select([[d.os === "linux" ? "linux" : "", "Linux or other"], ["windows", "Windows"]], d.os, {onchange})
	const firmware = select([["uefi", "UEFI"], ["bios", "BIOS"], ["", "None: the node loads the kernel"]], d.firmware ?? "", {onchange})
	const secure = h("input", {type: "checkbox"})
	secure.checked = !!d["secure-boot"]
	const order = h("input", {value: d["boot-order"]?.join(", ") ?? "", placeholder: "disk, cdrom", autocapitalize: "none", spellcheck: "false"})
	const secureField = h("label", {class: "check"}, secure, "Secure Boot")
	const orderField = field("Boot order", order, "disk, cdrom or nic, also with a number such as cdrom0.")
	const draw = () => {
		secureField.hidden = firmware.value !== "uefi"
		orderField.hidden = !firmware.value
	}
	draw()
	return {
		elements: [
			field("Operating system", os, "Windows gets devices that it has drivers for."), field("Firmware", firmware),
			secureField, orderField,
		],
		hasFirmware: () => !!firmware.value,
		isWindows: () => os.value === "windows",
		// apply gives a definition with the choices, and without the keys that contradict them.
		apply(to: Definition): Definition {
			const devices = order.value.split(/[\s,]+/).filter(Boolean)
			const needsScreen = firmware.value || os.value === "windows" || to.cdroms?.length
			return {
				...to, ...firmware.value && noKernel,
				machine: needsScreen && !hasScreen(to.machine) ? undefined : to.machine,
				os: os.value || undefined, firmware: firmware.value || undefined,
				"secure-boot": firmware.value === "uefi" && secure.checked || undefined,
				"boot-order": firmware.value && devices.length ? devices : undefined,
			}
		},
	}
}

// Media is what a CD drive can hold. A volume may be in use: one ISO serves many VMs.
export interface Media {
	allVolumes: string[]
	pools: string[]
	files: string[]
}

// mediumChoice has the fields that choose a medium. value uploads it if it is on this PC.
export function mediumChoice(drive: CDROM, media: Media, mayBeEmpty: boolean) {
	const choose = (key: keyof CDROM, names: string[]): [Child, () => CDROM] => {
		const s = select(named(names, drive[key]), drive[key], {"aria-label": "ISO"})
		return [s, () => ({[key]: s.value})]
	}
	const kinds: {id: string, label: string, offered: unknown, make(): [Child, () => CDROM | Promise<CDROM>]}[] = [
		{id: "", label: "Empty", offered: mayBeEmpty, make: () => [null, () => ({})]},
		{id: "volume", label: "ISO in a pool", offered: media.allVolumes.length || drive.volume, make: () => choose("volume", media.allVolumes)},
		{id: "upload", label: "ISO from this PC", offered: media.pools.length, make() {
			const pool = select(named(media.pools), null, {"aria-label": "Pool"})
			const name = volumeName()
			const file = fileFor(name, "ISO file")
			return [[file, pool, name], async () => ({volume: await upload(file.files![0]!, `${pool.value}/${name.value}`)})]
		}},
		{id: "image", label: "ISO of the bundle", offered: media.files.length || drive.image, make: () => choose("image", media.files)},
		{id: "device", label: "Disk of the machine", offered: drive.device, make: () => choose("device", [])},
		{id: "san", label: "LUN", offered: drive.san, make: () => choose("san", [])},
	]
	const offered = kinds.filter(k => k.offered)
	const kind = select(offered.map(k => [k.id, k.label]), Object.keys(drive)[0], {"aria-label": "Medium", onchange: () => draw()})
	const more = h("span", {class: "fields"})
	const choice = {fields: [kind, more], value: (): CDROM | Promise<CDROM> => drive}
	const draw = () => {
		const [fields, value] = offered[kind.selectedIndex]!.make()
		fill(more, fields)
		choice.value = value
	}
	draw()
	return choice
}

// cdromRow is one CD drive of the form.
export function cdromRow(drive: CDROM, media: Media) {
	const choice = mediumChoice(drive, media, true)
	const row = {
		element: h("div", {class: "row"}, choice.fields, button("Remove", () => row.remove(), {class: "quiet"})) as HTMLElement,
		remove() {},
		value: () => choice.value(),
	}
	return row
}
