import {useLayoutEffect, useRef, useState} from "preact/hooks"
import {api, Refused} from "../api"
import {state} from "../state"
import {Form} from "../ui/form"
import {Hint} from "../ui/parts"

interface Props {
	then(): void // is called after a login
}

function Login({then}: Props) {
	const [values, setValues] = useState({user: state.session?.user ?? "", password: "", code: "", needsCode: false, busy: false, error: ""})
	const f = new Form(values, change => setValues(last => ({...last, ...change})))
	const form = useRef<HTMLFormElement>(null)
	useLayoutEffect(() => [...form.current?.querySelectorAll("input") ?? []].find(i => !i.value)?.focus(), [values.needsCode])
	const submit = async (e: Event) => {
		e.preventDefault()
		f.set({busy: true, error: ""})
		try {
			await api("POST /v1/login", {body: {user: values.user.trim(), password: values.password, code: values.code.replace(/\s/g, "") || undefined}})
			then()
		} catch (e) {
			f.set(e instanceof Refused && e.headers.has("Ringo-Code-Needed") && !values.needsCode ? {needsCode: true} : {error: (e as Error).message, code: ""})
		} finally {
			f.set({busy: false})
		}
	}
	return <form ref={form} onSubmit={submit}>
		{f.text("user", "User", {required: true, maxLength: 63, autocomplete: "username"})}
		{f.text("password", "Password", {type: "password", required: true, maxLength: 256, autocomplete: "current-password"})}
		{values.needsCode && f.text("code", "One-time code", {required: true, maxLength: 16, autocomplete: "one-time-code", help: "From your authenticator app."})}
		<p class="wrong" role="alert">{values.error}</p>
		<button class="main" disabled={values.busy}>Log in</button>
	</form>
}

export const LoginPage = (p: Props) => <main class="login">
	<img src="icon.svg" alt=""/><h1>Ringo</h1><Login {...p}/>
	<Hint>The first user and password were printed by <code>ringoctl init</code>.</Hint>
</main>

// LoginDialog hides the page until the user has logged in again.
export function LoginDialog(p: Props) {
	const dialog = useRef<HTMLDialogElement>(null)
	const open = () => { if (dialog.current?.isConnected) dialog.current.showModal() }
	useLayoutEffect(open, [])
	return <dialog ref={dialog} class="expired" onClose={open}>
		<h2>Your session has ended</h2><Hint>Log in to continue. What you have typed is kept.</Hint><Login {...p}/>
	</dialog>
}
