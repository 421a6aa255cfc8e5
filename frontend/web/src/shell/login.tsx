import {useEffect, useLayoutEffect, useRef, useState} from "preact/hooks"
import {api, Refused, type Schema, url} from "../api"
import {sentence} from "../format"
import {state} from "../state"
import {Form} from "../ui/form"
import {Hint, Working} from "../ui/parts"

interface Props {
	then(): void // is called after a login
}

// takeRefusal returns, once, why the node has refused a login by OIDC.
function takeRefusal(): string {
	const name = "__Host-ringo-refusal=",
		text = document.cookie
			.split("; ")
			.find(c => c.startsWith(name))
			?.slice(name.length)
	if (!text) return ""
	// biome-ignore lint/suspicious/noDocumentCookie: not every supported browser has the Cookie Store API
	document.cookie = `${name}; Path=/; Secure; Max-Age=0`
	return sentence(decodeURIComponent(text))
}

function Login({then}: Props) {
	const [values, setValues] = useState(() => ({
		directory: state.session ? (state.session.directory ?? "") : (localStorage.getItem("directory") ?? ""),
		user: state.session?.user.replace(/^[^/]*\//, "") ?? "",
		password: "",
		code: "",
		needsCode: false,
		busy: false,
		error: takeRefusal(),
	}))
	const [methods, setMethods] = useState<Schema["LoginMethod"][]>([])
	useEffect(
		() =>
			void api("GET /v1/login/methods").then(setMethods, () => {
				/* local users can log in all the same */
			}),
		[],
	)
	const [banner, setBanner] = useState("")
	useEffect(
		() =>
			void api("GET /v1/login/banner").then(
				b => setBanner(b.text),
				(e: Error) => setBanner(`The login banner cannot be shown: ${e.message}`),
			),
		[],
	)
	const ldap = methods.filter(m => m.type === "ldap").map(m => m.name)
	const directory = ldap.includes(values.directory) ? values.directory : ""
	const f = new Form(values, change => setValues(last => ({...last, ...change})))
	const form = useRef<HTMLFormElement>(null)
	useLayoutEffect(
		() => [...(form.current?.querySelectorAll("input") ?? [])].find(i => !i.value)?.focus(),
		[values.needsCode],
	)
	const submit = async (e: Event) => {
		e.preventDefault()
		f.set({busy: true, error: ""})
		try {
			const user = (directory && `${directory}/`) + values.user.trim()
			await api("POST /v1/login", {
				body: {user, password: values.password, code: values.code.replace(/\s/g, "") || undefined},
			})
			localStorage.setItem("directory", directory)
			then()
		} catch (e) {
			f.set(
				e instanceof Refused && e.headers.has("Ringo-Code-Needed") && !values.needsCode
					? {needsCode: true}
					: {error: (e as Error).message, code: ""},
			)
		} finally {
			f.set({busy: false})
		}
	}
	return (
		<form ref={form} onSubmit={submit}>
			{banner && <p class="banner">{banner}</p>}
			{f.text("user", "User", {required: true, maxLength: 128, autocomplete: "username"})}
			{f.text("password", "Password", {
				type: "password",
				required: true,
				maxLength: 256,
				autocomplete: "current-password",
			})}
			{ldap.length > 0 &&
				new Form({...values, directory}, f.set).select("directory", "Account of", [
					["", "Ringo (local users)"],
					...ldap,
				])}
			{values.needsCode &&
				f.text("code", "One-time code", {
					required: true,
					maxLength: 16,
					autocomplete: "one-time-code",
					help: "From your authenticator app.",
				})}
			<p class="wrong" role="alert">
				{values.error}
			</p>
			<button type="submit" class="main" disabled={values.busy}>
				Log in
			</button>
			{values.busy && <Working>Checking the password…</Working>}
			{methods
				.filter(m => m.type === "oidc")
				.map(({name}) => (
					<a key={name} class="button" href={url("GET /v1/login/oidc/{name}", {name})}>
						Log in with {name}
					</a>
				))}
		</form>
	)
}

export const LoginPage = (p: Props) => (
	<main class="login">
		<img src="icon.svg" alt="" />
		<h1>Ringo</h1>
		<Login {...p} />
		<Hint>
			The first user and password were printed by <code>ringoctl init</code>.
		</Hint>
	</main>
)

// LoginDialog hides the page until the user has logged in again.
export function LoginDialog(p: Props) {
	const dialog = useRef<HTMLDialogElement>(null)
	const open = () => {
		if (dialog.current?.isConnected) dialog.current.showModal()
	}
	useLayoutEffect(open, [])
	return (
		<dialog ref={dialog} class="expired" onClose={open}>
			<h2>Your session has ended</h2>
			<Hint>Log in to continue. What you have typed is kept, unless you log in on another site.</Hint>
			<Login {...p} />
		</dialog>
	)
}
