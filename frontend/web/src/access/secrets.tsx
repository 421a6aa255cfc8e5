// The passwords and keys with which the nodes reach other servers. They are never shown.
import {api, type Schema} from "../api"
import {moment} from "../format"
import {dialog, warn} from "../ui/dialog"
import {asName} from "../ui/form"
import {useLoad} from "../ui/hooks"
import {Await, Button, Buttons, Section, Table} from "../ui/parts"
import {reportChange} from "./change"

export const setSecret = (name: string, value: string): Promise<void> =>
	api("PUT /v1/secrets/{name}", {name, body: {value}}).then(reportChange)

// storeSecret stores a value under an unused name that begins with base. It
// never overwrites a secret, so a working secret survives if the change that
// needs the new one is refused.
export async function storeSecret(base: string, value: string): Promise<string> {
	const taken = (await api("GET /v1/secrets")).map(s => s.name)
	let name = base
	for (let n = 2; taken.includes(name); n++) name = `${base}-${n}`
	await setSecret(name, value.replace(/[\r\n]+$/, ""))
	return name
}

const edit = (name = "") =>
	dialog({
		title: name ? `Replace the secret ${name}` : "New secret",
		yes: "Store",
		values: {name, value: ""},
		body: f => (
			<>
				{!name && f.text("name", "Name", asName)}
				{f.area("value", "Value", 4, {required: true, help: "It can never be read back."})}
			</>
		),
		submit: v => setSecret(v.name, v.value.replace(/[\r\n]+$/, "")),
	})

const remove = ({name}: Schema["Secret"]) =>
	warn(`Delete the secret ${name}?`, "All nodes forget it.", "Delete", () =>
		api("DELETE /v1/secrets/{name}", {name}).then(reportChange),
	)

export function Secrets() {
	const secrets = useLoad(() => api("GET /v1/secrets"))
	return (
		<Section title="Secrets" actions={<Button run={() => edit().then(secrets.reload)}>New secret</Button>}>
			<Await from={secrets}>
				{all => (
					<Table
						head={["Name", "Changed", "By", ""]}
						none="Backup targets, alerts and replicas keep their credentials here."
						rows={all.map(s => [
							s.name,
							<time>{moment(s.changed)}</time>,
							s.user,
							<Buttons>
								<Button label={`Replace ${s.name}`} run={() => edit(s.name).then(secrets.reload)}>
									Replace
								</Button>
								<Button label={`Delete the secret ${s.name}`} run={() => remove(s).then(secrets.reload)}>
									Delete
								</Button>
							</Buttons>,
						])}
					/>
				)}
			</Await>
		</Section>
	)
}
