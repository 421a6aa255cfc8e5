// What the guest agent reports, and the dialogs that reach into a guest by it.
import {api, finished, pause, Refused, type Schema, url} from "../api"
import {h} from "../dom"
import {lines, size} from "../format"
import {ask, dialog, inform} from "../ui/dialog"
import {say} from "../ui/notes"
import {Hint, Points, Section, Table} from "../ui/parts"

type VM = Schema["VM"]

export const FileSystems = ({guest}: {guest?: Schema["Guest"]}) =>
	guest?.["file-systems"] ? (
		<Section title="File systems">
			<Table
				head={["Mount point", "Type", "Size", "Free", "Used"]}
				rows={guest["file-systems"].map(f => [
					f.path,
					f.type,
					size(f.size),
					size(f.free),
					`${Math.round(100 - (100 * f.free) / f.size)} %`,
				])}
			/>
		</Section>
	) : null

export async function trim({name}: VM): Promise<void> {
	let result = ""
	const text =
		"The guest gives the free space of its file systems back to the pool. Its agent does nothing else meanwhile."
	await ask(`Trim the file systems of ${name}?`, text, "Trim", async () => {
		const task = await api("POST /v1/vms/{name}/guest/trim", {name})
		result = (await finished(task.id)).result ?? ""
	})
	if (result) await inform(`${name} is trimmed`, <Points all={lines(result)} />)
}

export const setPassword = ({name}: VM) =>
	dialog({
		title: `Set a password in ${name}`,
		yes: "Set password",
		values: {user: "", password: "", again: ""},
		body: f => (
			<>
				{f.text("user", "User", {required: true, autocomplete: "off", help: "An existing user of the guest."})}
				{f.text("password", "Password", {required: true, type: "password", autocomplete: "new-password"})}
				{f.text("again", "Repeat the password", {required: true, type: "password", autocomplete: "new-password"})}
			</>
		),
		submit: async ({again, ...body}) => {
			if (again !== body.password) throw new Error("The passwords differ.")
			await api("POST /v1/vms/{name}/guest/password", {name, body})
			say(`The password of ${body.user} in ${name} is set.`)
		},
	})

const shells: Record<string, string[]> = {
	sh: ["/bin/sh", "-c"],
	PowerShell: ["powershell.exe", "-NoProfile", "-NonInteractive", "-Command"],
	cmd: ["cmd.exe", "/c"],
}

const encode = (text: string): string =>
	btoa(Array.from(new TextEncoder().encode(text), b => String.fromCharCode(b)).join(""))
const decode = (base64 = ""): string => new TextDecoder().decode(Uint8Array.from(atob(base64), c => c.charCodeAt(0)))

// exitOf polls a process until it exits. It keeps polling while the agent is
// busy, as it is during a snapshot.
async function exitOf(name: string, pid: number, seconds: number): Promise<Schema["GuestProcess"]> {
	for (let end = Date.now() + 1000 * seconds, wait = 50; Date.now() < end; wait = Math.min(2 * wait, 1000)) {
		await pause(wait)
		try {
			const p = await api("GET /v1/vms/{name}/guest/processes/{pid}", {name, pid})
			if (p.exited) return p
		} catch (e) {
			if (!(e instanceof Refused) || e.status < 429) throw e
		}
	}
	throw new Error(`Process ${pid} has not ended in ${seconds} seconds, and keeps running in the guest.`)
}

const showExit = (name: string, p: Schema["GuestProcess"]) =>
	dialog({
		title: `Output of the command in ${name}`,
		yes: "Close",
		wide: true,
		values: {},
		body: () => (
			<>
				<p>{p.signal ? `Ended by signal ${p.signal}` : `Exit code ${p["exit-code"]}`}</p>
				{p.stdout && <pre>{decode(p.stdout)}</pre>}
				{p.stderr && <pre class="wrong">{decode(p.stderr)}</pre>}
				{p.truncated && <Hint>The output is cut at 256 KiB.</Hint>}
			</>
		),
	})

export const runCommand = ({name, definition}: VM) =>
	dialog({
		title: `Run a command in ${name}`,
		yes: "Run",
		values: {
			shell: definition.os === "windows" ? "PowerShell" : ("sh" as string),
			command: "",
			stdin: "",
			timeout: "300",
		},
		body: f => (
			<>
				{f.area("command", "Command", 3, {
					required: true,
					help: "It runs as root or SYSTEM, and is recorded in the audit log.",
				})}
				{f.select("shell", "Shell", Object.keys(shells))}
				{f.area("stdin", "Standard input", 2)}
				{f.number("timeout", "Timeout in seconds", 1, 86400, {required: true})}
			</>
		),
		submit: async v => {
			const {pid} = await api("POST /v1/vms/{name}/guest/processes", {
				name,
				body: {command: [...shells[v.shell]!, v.command], stdin: encode(v.stdin) || undefined},
			})
			void showExit(name, await exitOf(name, pid, +v.timeout))
		},
	})

// download saves a guest's file once all of it has arrived.
async function download(name: string, path: string): Promise<void> {
	const answer = await fetch(url("GET /v1/vms/{name}/guest/file", {name, query: {path}}))
	if (!answer.ok) throw new Refused(answer.status, await answer.json())
	const href = URL.createObjectURL(
		await answer.blob().catch(() => {
			throw new Error("The copy has stopped before the end of the file.")
		}),
	)
	h("a", {href, download: path.split(/[/\\]/).pop()}).click()
	setTimeout(() => URL.revokeObjectURL(href), 60_000)
}

export const copyFile = ({name}: VM) =>
	dialog({
		title: `Copy a file to or from ${name}`,
		yes: "Copy",
		values: {direction: "to", files: [] as File[], path: ""},
		body: f => (
			<>
				{f.select("direction", "Direction", [
					["to", "To the guest"],
					["from", "From the guest"],
				])}
				{f.values.direction === "to" && f.files("files", "File")}
				{f.text("path", "Path in the guest", {
					required: true,
					help:
						f.values.direction === "to" ? "A file, which is replaced, or a folder with a slash at its end." : undefined,
				})}
			</>
		),
		submit: async ({direction, files: [file], path}) => {
			if (direction === "from" || !file) return download(name, path)
			if (/[/\\]$/.test(path)) path += file.name
			await api("PUT /v1/vms/{name}/guest/file", {name, query: {path}, body: file.slice()})
			say(`${path} in ${name} is written.`)
		},
	})
