// A node's image and boot options, and its optional defences.
import {api, type Schema} from "../api"
import {changed} from "../state"
import {dialog} from "../ui/dialog"
import type {Form} from "../ui/form"
import {say} from "../ui/notes"
import {Admin, Buttons, Facts, Section} from "../ui/parts"
import {withoutLines} from "./settings"

type Node = Schema["Node"]

// signatureField asks for the signature of an image that is uploaded to a node.
export function signatureField<V extends {signature: File[]}>(form: Form<V>, node?: Node | null) {
	const required = node?.security?.signatures === "required"
	return (form as unknown as Form<{signature: File[]}>).files("signature", "Signature", {
		required,
		help: `The file that ends in .sig, from a PC with the key folder.${required ? "" : " This node does not demand one."}`,
	})
}

export async function readSignature([file]: File[]): Promise<string | undefined> {
	if (!file) return undefined
	const text = file.size < 4096 ? (await file.text()).replace(/\s/g, "") : ""
	if (!/^[A-Za-z0-9+/=,]+$/.test(text))
		throw new Error(`${file.name} is no signature. Choose the file that ends in .sig.`)
	return text
}

const editBootOptions = (n: Node) =>
	dialog({
		title: `Boot options of ${n.name}`,
		yes: "Save",
		values: {options: (n["next-image"] ?? n.image)?.options ?? ""},
		body: f =>
			f.text("options", "Boot options", {
				placeholder: "none",
				help: "With spaces between them, such as smt=off. The next boot tries them, and keeps them if it runs well.",
			}),
		async submit(body) {
			await api("PUT /v1/node/boot-options", {body})
			changed("polled")
			if ((await api("GET /v1/node"))["next-image"]) say("The boot options are in place. Restart the node to use them.")
		},
	})

const editConsoleLogin = (n: Node) =>
	dialog({
		title: `Console of ${n.name}`,
		yes: "Save",
		values: {login: !!n.security?.["console-login"]},
		body: f => f.check("login", "Ask for an administrator's name and password"),
		async submit({login}) {
			const [yaml, {text, version}] = await Promise.all([import("./yaml"), api("GET /v1/settings")])
			await api("PUT /v1/settings", {version, body: {text: yaml.changeConsoleLogin(text, login)}}).catch(withoutLines)
			changed("settings")
			changed("polled")
		},
	})

const secrets = {
	plain: "not sealed",
	sealed: "sealed to the TPM",
	"key-in-plaintext": "encrypted, but the key is in plaintext",
}

export function Security({node: n}: {node: Node}) {
	const {security, image, "next-image": next} = n
	if (!security) return null
	return (
		<Section
			title="Security"
			actions={
				<Buttons>
					{image && <Admin run={() => editBootOptions(n)}>Boot options</Admin>}
					<Admin run={() => editConsoleLogin(n)}>Console login</Admin>
				</Buttons>
			}
		>
			<Facts
				list={[
					["Image", image && `${image.digest ?? "unknown"}${image["on-trial"] ? ", on trial" : ""}`],
					["Boot options", image && (image.options ?? "none")],
					["Next image", next?.digest],
					["Next boot options", next && (next.options ?? "none")],
					["Signatures of images", security.signatures],
					["Secrets on the boot disk", secrets[security.secrets]],
					["Console", security["console-login"] ? "asks for a login" : "open"],
				]}
			/>
		</Section>
	)
}
