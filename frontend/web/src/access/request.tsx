// A certificate request, whose key stays on the node.
import {api, hasStatus, type Schema} from "../api"
import {moment, words} from "../format"
import {shownNode} from "../state"
import {download} from "../ui/commands"
import {dialog, warn} from "../ui/dialog"
import {say} from "../ui/notes"
import {Button, Buttons, Facts, Hint, Section} from "../ui/parts"

type Request = Schema["CertificateRequest"]

export const pendingRequest = (): Promise<Request | null> =>
	api("GET /v1/certificate-request").catch(e => (hasStatus(e, 404) ? null : Promise.reject(e)))

export const requestCertificate = () =>
	dialog({
		title: `Request a certificate for ${shownNode()}`,
		yes: "Make the request",
		values: {
			hosts: "",
			organization: "",
			unit: "",
			locality: "",
			province: "",
			country: "",
			key: "ecdsa" as Request["key"],
		},
		body: f => (
			<>
				<p>The node makes a key that never leaves it. You then have your CA sign the request.</p>
				{f.text("hosts", "Names and addresses", {
					required: true,
					placeholder: "node1.example.org",
					help: "Those by which browsers reach this node.",
				})}
				<div class="pair">
					{f.text("organization", "Organization", {maxLength: 64})}
					{f.text("unit", "Unit", {maxLength: 64})}
				</div>
				<div class="pair">
					{f.text("locality", "Town", {maxLength: 128})}
					{f.text("province", "State or province", {maxLength: 128})}
					{f.text("country", "Country", {pattern: "[A-Za-z]{2}", title: "Two letters, such as DE"})}
				</div>
				{f.select("key", "Key", [
					["ecdsa", "ECDSA, P-256"],
					["rsa", "RSA, 3072 bits"],
				])}
			</>
		),
		submit: v => api("POST /v1/certificate-request", {body: {...v, hosts: words(v.hosts)}}),
	})

const install = () =>
	dialog({
		title: "Install the signed certificate",
		yes: "Install",
		values: {files: [] as File[]},
		body: f =>
			f.files("files", "PEM files", {
				multiple: true,
				field: "pem",
				help: "The certificate with its issuers, in one file or in several.",
			}),
		async submit({files}) {
			const pem = (await Promise.all(files.map(f => f.text()))).join("\n")
			const {name} = await api("POST /v1/certificate-request/certificate", {body: {pem}})
			say(`The certificate for ${name} is installed.`)
		},
	})

const cancel = () =>
	warn("Discard the request?", "Its key is deleted, so its certificate cannot be installed.", "Discard", () =>
		api("DELETE /v1/certificate-request"),
	)

const save = ({node, pem}: Request) => download(`data:application/pkcs10,${encodeURIComponent(pem)}`, `${node}.csr`)

export const PendingRequest = ({request: r, changed}: {request: Request; changed(): void}) => (
	<Section
		title="Pending certificate request"
		actions={
			<Buttons>
				<Button run={() => save(r)}>Download the request</Button>
				<Button run={() => navigator.clipboard.writeText(r.pem).then(() => say("Copied."))}>Copy the request</Button>
				<Button run={() => install().then(changed)}>Install its certificate</Button>
				<Button run={() => cancel().then(changed)}>Discard the request</Button>
			</Buttons>
		}
	>
		<Facts
			list={[
				["Hosts", r.hosts.join(", ")],
				["Subject", r.subject],
				["Key", r.key.toUpperCase()],
				["Made", moment(r.created)],
			]}
		/>
		<Hint>Have your CA sign it. The request and its key survive a restart of the node.</Hint>
	</Section>
)
