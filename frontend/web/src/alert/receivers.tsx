// Where alerts go: the list alerts of ringo.yaml.
import {reportChange} from "../access/change"
import {storeSecret} from "../access/secrets"
import {api, type Schema} from "../api"
import {words} from "../format"
import {dialog, warn} from "../ui/dialog"
import {asName} from "../ui/form"
import {useLoad} from "../ui/hooks"
import {say} from "../ui/notes"
import {Admin, Await, Buttons, Section, Table, Wrong} from "../ui/parts"

const blank = {
	name: "",
	type: "mail",
	mail: "",
	tls: "",
	from: "",
	to: "",
	user: "",
	"token-url": "",
	client: "",
	scope: "",
	webhook: "",
	template: "",
	heartbeat: "",
	every: "",
	severity: "warning",
	secret: "",
	password: "",
	ca: "",
	proxy: "",
}
type Values = typeof blank

const keysOf: Record<string, (keyof Values)[]> = {
	mail: ["mail", "tls", "from", "to", "user", "token-url", "client", "scope", "severity"],
	webhook: ["webhook", "template", "severity"],
	heartbeat: ["heartbeat", "every"],
}

// definition has the fields that are filled in, and that belong to the type.
const definition = (v: Values): Schema["Receiver"] =>
	Object.fromEntries(
		[...keysOf[v.type]!, "secret", "ca", "proxy"]
			.map(key => [key, v[key as keyof Values]] as const)
			.filter(([, value]) => value)
			.map(([key, value]) => [key, key === "to" ? words(value) : value]),
	)

const urlHelp = "{{secret}} stands for the secret, which may be the whole URL."

// store saves a receiver, and stores a newly typed password as a secret.
// Deleting a leftover secret is safe: the node refuses if anything still uses
// it.
async function store(v: Values, old: string): Promise<void> {
	const base = `alert-${v.name.slice(0, 48)}`,
		made = v.password && (await storeSecret(base, v.password))
	const drop = (name: string) => api("DELETE /v1/secrets/{name}", {name}).catch(() => {})
	try {
		reportChange(
			await api("PUT /v1/alerts/receivers/{name}", {name: v.name, body: definition({...v, secret: made || v.secret})}),
		)
	} catch (e) {
		if (made) await drop(made)
		throw e
	}
	if (made && old.startsWith(base)) await drop(old)
}

const edit = async (values: Values) =>
	form(
		values,
		(await api("GET /v1/secrets")).map(s => s.name),
	)

const form = (values: Values, secrets: string[]) =>
	dialog({
		title: values.name ? `Receiver ${values.name}` : "New receiver",
		yes: "Store",
		values,
		body: f => (
			<>
				{!values.name && f.text("name", "Name", asName)}
				{f.select("type", "Type", [
					["mail", "Mail"],
					["webhook", "Webhook"],
					["heartbeat", "Heartbeat"],
				])}
				{f.values.type === "mail" && (
					<>
						{f.text("mail", "SMTP server", {required: true, placeholder: "smtp.example.org:587"})}
						{f.select("tls", "Encryption", [
							["", "By the port"],
							["starttls", "STARTTLS"],
							["implicit", "Implicit TLS"],
							["none", "None"],
						])}
						{f.text("from", "From", {required: true})}
						{f.text("to", "To", {required: true, help: "Addresses, with commas between them."})}
						{f.text("user", "Login")}
						{f.values.user &&
							f.text("token-url", "OAuth token URL", {help: "For a login by XOAUTH2 instead of a password."})}
						{f.values["token-url"] && (
							<>
								{f.text("client", "OAuth client ID", {required: true})}
								{f.text("scope", "OAuth scope")}
							</>
						)}
					</>
				)}
				{f.values.type === "webhook" && (
					<>
						{f.text("webhook", "URL", {required: true, help: urlHelp})}
						{f.area("template", "Template", 2, {
							placeholder: `{"text": "{{text}}"}`,
							help: "JSON with {{title}}, {{text}}, {{severity}}, {{source}} or {{secret}} in its strings. With {{id}}, {{event}}, {{action}}, {{kind}} or {{object}}, each event is a message.",
						})}
					</>
				)}
				{f.values.type === "heartbeat" ? (
					<>
						{f.text("heartbeat", "URL", {required: true, help: urlHelp})}
						{f.text("every", "Interval", {placeholder: "1m"})}
					</>
				) : (
					f.select("severity", "Alerts", [
						["warning", "All"],
						["critical", "Only critical ones"],
					])
				)}
				{f.text(
					"password",
					f.values.type !== "mail"
						? "Secret URL or bearer token"
						: f.values["token-url"]
							? "OAuth client secret"
							: "Password",
					{type: "password", autocomplete: "new-password", placeholder: f.values.secret && "unchanged"},
				)}
				{!f.values.password &&
					secrets.length > 0 &&
					f.select("secret", "Or a stored secret", [["", "None"], ...secrets])}
				{f.area("ca", "CA of the server", 2, {help: "In PEM format, if it is no public one."})}
				{f.text("proxy", "Proxy", {placeholder: "http://proxy:3128"})}
			</>
		),
		submit: v => store(v, values.secret),
	})

async function change({name, type}: Schema["ReceiverStatus"]) {
	const r = await api("GET /v1/alerts/receivers/{name}", {name})
	await edit({...blank, ...r, name, type, to: r.to?.join(", ") ?? ""})
}

const test = (name: string) =>
	api("POST /v1/alerts/receivers/{name}/test", {name}).then(() => say(`The test was delivered to ${name}.`))

const remove = (name: string) =>
	warn(`Delete the receiver ${name}?`, "It gets no more alerts, not even those that are queued for it.", "Delete", () =>
		api("DELETE /v1/alerts/receivers/{name}", {name}).then(reportChange),
	)

export function Receivers({every}: {every: number}) {
	const receivers = useLoad(() => api("GET /v1/alerts/receivers"), [], every)
	return (
		<Section title="Receivers" actions={<Admin run={() => edit(blank).then(receivers.reload)}>New receiver</Admin>}>
			<Await from={receivers}>
				{all => (
					<Table
						head={["Name", "Type", "Target", "Gets", "Queued", "Problem", ""]}
						none="There is no receiver, so nobody is told of alerts."
						rows={all.map(r => [
							r.name,
							r.type,
							r.target,
							r.severity && (r.severity === "critical" ? "critical alerts" : "all alerts"),
							r.queued,
							<Wrong>{r.problem}</Wrong>,
							<Buttons>
								<Admin label={`Test ${r.name}`} run={() => test(r.name).finally(receivers.reload)}>
									Test
								</Admin>
								<Admin label={`Edit ${r.name}`} run={() => change(r).then(receivers.reload)}>
									Edit
								</Admin>
								<Admin label={`Delete ${r.name}`} run={() => remove(r.name).then(receivers.reload)}>
									Delete
								</Admin>
							</Buttons>,
						])}
					/>
				)}
			</Await>
		</Section>
	)
}
