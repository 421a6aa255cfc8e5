// The ACME account, and the certificate that the node renews with it.
import {api, finished, type Schema} from "../api"
import {moment, words} from "../format"
import {state} from "../state"
import {dialog, warn} from "../ui/dialog"
import {say} from "../ui/notes"
import {Admin, Buttons, Facts, Section} from "../ui/parts"
import {reportChange} from "./change"

const directories = [
	["https://acme-v02.api.letsencrypt.org/directory", "Let's Encrypt"],
	["https://acme-staging-v02.api.letsencrypt.org/directory", "Let's Encrypt, staging"],
	["", "Another CA"],
] as const

const register = (last?: Schema["ACME"]["account"]) =>
	dialog({
		title: "Register an ACME account",
		yes: "Register",
		values: {
			known: (directories.find(([url]) => !last || url === last.directory)?.[0] ?? "") as string,
			directory: last?.directory ?? "",
			email: last?.email ?? "",
			ca: "",
			proxy: "",
			"eab-key-id": "",
			"eab-key": "",
			"accept-terms": false,
		},
		body: f => (
			<>
				{f.select("known", "Certificate authority", directories)}
				{!f.values.known && (
					<>
						{f.text("directory", "Directory URL", {required: true})}
						{f.area("ca", "Certificate of a private CA", 3, {placeholder: "PEM"})}
						<div class="pair">
							{f.text("eab-key-id", "EAB key ID")}
							{f.text("eab-key", "EAB HMAC key", {type: "password"})}
						</div>
					</>
				)}
				<div class="pair">
					{f.text("email", "Email")}
					{f.text("proxy", "Proxy", {placeholder: "http://HOST:PORT"})}
				</div>
				{f.check("accept-terms", "Accept the CA's terms of service")}
			</>
		),
		submit: ({known, ...v}) =>
			api("PUT /v1/acme/account", {
				body: known ? {...v, directory: known, ca: "", "eab-key-id": "", "eab-key": ""} : v,
			}).then(reportChange),
	})

const unregister = () =>
	warn("Deactivate the ACME account?", "No certificate is renewed any more.", "Deactivate", () =>
		api("DELETE /v1/acme/account").then(reportChange),
	)

const order = (last?: Schema["ACMECertificate"]) =>
	dialog({
		title: `Order a certificate for ${state.node?.name}`,
		yes: "Order",
		values: {names: last?.names.join(", ") ?? "", challenge: last?.challenge ?? "tls-alpn-01"},
		body: f => (
			<>
				{f.text("names", "DNS names", {required: true, help: "The CA must reach this node by each of them."})}
				{f.select("challenge", "Challenge", [
					["tls-alpn-01", "tls-alpn-01, at port 443"],
					["http-01", "http-01, at port 80"],
				])}
			</>
		),
		async submit(v) {
			const task = await api("POST /v1/acme/certificate", {
				body: {names: words(v.names), challenge: v.challenge as Schema["ACMEOrder"]["challenge"]},
			})
			say((await finished(task.id)).result ?? "")
		},
	})

export function ACME({acme: {account, certificate: c}, reload}: {acme: Schema["ACME"]; reload(): void}) {
	return (
		<Section
			title="ACME"
			actions={
				<Buttons>
					{account && <Admin run={() => order(c).then(reload)}>Order a certificate</Admin>}
					<Admin run={() => register(account).then(reload)}>
						{account ? "Replace the account" : "Register an account"}
					</Admin>
					{account && <Admin run={() => unregister().then(reload)}>Deactivate the account</Admin>}
				</Buttons>
			}
		>
			{account ? (
				<Facts
					list={[
						["Directory", account.directory],
						["Email", account.email || "none"],
						["Names of this node", c?.names.join(", ") ?? "none"],
						["Next renewal", c?.renews ? moment(c.renews) : "none"],
					]}
				/>
			) : (
				<p class="none">With an account, each node gets and renews its certificate by itself.</p>
			)}
			{c?.failure && <p class="wrong">The renewal fails: {c.failure}</p>}
		</Section>
	)
}
