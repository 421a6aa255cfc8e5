import {api} from "../api"
import {moment} from "../format"
import {may} from "../state"
import {dialog, warn} from "../ui/dialog"
import {useLoad} from "../ui/hooks"
import {Admin, Await, Buttons, Section, Table} from "../ui/parts"
import {ACME} from "./acme"
import {reportChange} from "./change"
import {Keys} from "./keys"
import {PendingRequest, pendingRequest, requestCertificate} from "./request"

const add = () =>
	dialog({
		title: "Upload a TLS certificate",
		yes: "Upload",
		values: {files: [] as File[]},
		body: f =>
			f.files("files", "PEM files", {
				multiple: true,
				field: "pem",
				help: "The server's certificate with its issuers, and its private key, in one file or in several.",
			}),
		submit: async v =>
			reportChange(
				await api("POST /v1/certificates", {body: {pem: (await Promise.all(v.files.map(f => f.text()))).join("\n")}}),
			),
	})

const remove = (name: string) =>
	warn(`Delete the certificate for ${name}?`, "Browsers get the installation's own certificate again.", "Delete", () =>
		api("DELETE /v1/certificates/{name}", {name}).then(reportChange),
	)

export const Certificates = () => (
	<>
		<BrowserCertificates />
		<Keys />
	</>
)

function BrowserCertificates() {
	const certificates = useLoad(() => api("GET /v1/certificates")),
		acme = useLoad(() => api("GET /v1/acme"))
	const request = useLoad(async () => (may("administer") ? pendingRequest() : null))
	const reload = () => {
		request.reload()
		certificates.reload()
		acme.reload()
	}
	return (
		<>
			<Section
				title="TLS certificates"
				actions={
					<Buttons>
						<Admin run={() => add().then(reload)}>Upload a certificate</Admin>
						{!request.data && <Admin run={() => requestCertificate().then(reload)}>Request a certificate</Admin>}
					</Buttons>
				}
			>
				<Await from={certificates}>
					{all => (
						<Table
							head={["Hosts", "Issuer", "Expires", ""]}
							none="Browsers get the certificate of the installation's own CA."
							rows={all.map(c => [
								<>
									{c.hosts.join(", ")} {c.node && <span class="tag">only {c.node}</span>}
								</>,
								c.issuer,
								<time>{moment(c.expires)}</time>,
								<Admin label={`Delete ${c.name}`} run={() => remove(c.name).then(reload)}>
									Delete
								</Admin>,
							])}
						/>
					)}
				</Await>
			</Section>
			{request.data && <PendingRequest request={request.data} changed={reload} />}
			{acme.data && <ACME acme={acme.data} reload={reload} />}
		</>
	)
}
