/** Asks for a token. */

import { useSignal } from '@preact/signals';

import { ApiError, hasToken } from '../api/client';
import { signIn } from '../session';
import { textOf } from '../ui/fields';
import { Problem } from '../ui/problem';

const REVOKED = ApiError.invalid('your token is no longer valid', 'sign in with another one');

/** `problem` says why the current token can't be used. */
export function SignIn({ problem }: { problem: ApiError | null }) {
  const error = useSignal(problem ?? (hasToken() ? REVOKED : null));
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    signIn(textOf(new FormData(event.currentTarget as HTMLFormElement), 'token')).catch((cause: ApiError) => {
      error.value = cause;
    });
  };
  return (
    <main class="sign-in">
      <form onSubmit={submit}>
        <h1>jobq</h1>
        <label>
          Token
          <input name="token" type="password" autocomplete="current-password" required autofocus />
        </label>
        {error.value && <Problem error={error.value} />}
        <button type="submit" class="primary">
          Sign in
        </button>
        <p class="muted">
          Create a token with <code>jobq token new</code>. It is stored in this tab until you sign out or close the tab.
        </p>
      </form>
    </main>
  );
}
