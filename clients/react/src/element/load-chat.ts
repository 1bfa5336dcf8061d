/** Downloads the chat's code, and explains a failure. */
import type * as ChatModule from './mount-chat.tsx';

/** The built `mount-chat.tsx`, followed by the files that it imports. The build defines this list. */
declare const CHAT_FILES: readonly string[];

export class OutdatedError extends Error {}

export async function loadChat(serverUrl: string): Promise<typeof ChatModule> {
  // A failed import() does not reveal its cause, and browsers can remember the failure until the page reloads. Fetching
  // the files into the HTTP cache first has neither problem.
  await Promise.all(CHAT_FILES.map((file) => download(`${serverUrl}/${file}`)));
  const loading = import(/* @vite-ignore */ `${serverUrl}/${CHAT_FILES[0]}`) as Promise<
    typeof ChatModule
  >;
  return loading.catch((cause: unknown) => {
    const advice = `allow ${serverUrl} in the script-src of your Content Security Policy, and reload the page`;
    throw new Error(`<parley-chat> could not run its code; ${advice}`, { cause });
  });
}

async function download(url: string): Promise<void> {
  let problem: string;
  let isMissing = false;
  try {
    const response = await fetch(url, { signal: AbortSignal.timeout(60_000) });
    await response.arrayBuffer();
    if (response.ok) return;
    isMissing = response.status === 404;
    problem = `status ${response.status}`;
  } catch (error) {
    problem = String(error);
  }
  const failure = `<parley-chat> could not load ${url} (${problem})`;
  if (isMissing)
    throw new OutdatedError(
      `${failure}. Parley was upgraded after this page loaded; reload the page. If the error remains, load parley-chat.js from your Parley server instead of a copy.`,
    );
  throw new Error(
    `${failure}. Check the network, the server, and the connect-src of your Content Security Policy.`,
  );
}
