// The answer file of a Windows guest.
import type {Schema} from "../api"
import {latest} from "../state"
import type {Form} from "../ui/form"
import {say} from "../ui/notes"
import {editKeys} from "./edit"

// textOf reads a file in UTF-8 or UTF-16.
async function textOf(file: File): Promise<string> {
	if (file.size > 256 * 1024) throw new Error(`${file.name} is too large for an answer file.`)
	const bytes = new Uint8Array(await file.arrayBuffer())
	const encoding =
		bytes[0] === 0xff || bytes[1] === 0 ? "utf-16le" : bytes[0] === 0xfe || bytes[0] === 0 ? "utf-16be" : "utf-8"
	try {
		return new TextDecoder(encoding, {fatal: true}).decode(bytes).replace(/\r\n/g, "\n")
	} catch {
		throw new Error(`${file.name} is neither UTF-8 nor UTF-16. Save it as UTF-8.`)
	}
}

export const unattendFields = (f: Form<{unattend: string}>) => (
	<>
		{f.area("unattend", "Answer file", 4, {
			placeholder: "none",
			help: "For Windows Setup or sysprep. The guest gets it in one more CD drive.",
		})}
		<input
			type="file"
			accept=".xml"
			aria-label="Load an answer file"
			onChange={e => {
				const file = e.currentTarget.files?.[0]
				if (file) textOf(file).then(unattend => f.set({unattend}), say)
			}}
		/>
	</>
)

export const editUnattend = (vm: Schema["VM"]) =>
	editKeys(vm, {
		title: `Answer file of ${vm.name}`,
		values: {unattend: latest(vm).unattend ?? ""},
		body: unattendFields,
	})
