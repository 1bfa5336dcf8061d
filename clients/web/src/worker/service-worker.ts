/**
 * Caches the web client's static files so that it can start offline. Messages are cached separately, in the SDK's
 * store. Pages are fetched from the network whenever it is available. The list of files is injected at build time.
 */
import type { LocalCount } from '@parley/sdk';
import type { EncryptedPush } from '@parley/sdk/e2ee';
import type { DecryptionState, NotificationText } from './decryption-state.ts';
import { hasDecryptor, loadDecryptor } from './load-decryptor.ts';
import { findLocalName } from './local-name.ts';
import { applyPush, type PushCounts } from './push-badge.ts';

interface ExtendableEvent {
  waitUntil(work: Promise<unknown>): void;
}
interface FetchEvent extends ExtendableEvent {
  readonly request: Request;
  respondWith(response: Promise<Response>): void;
}
interface NotificationEvent extends ExtendableEvent {
  readonly notification: Notification;
}
interface PushEvent extends ExtendableEvent {
  readonly data: { json(): unknown } | null;
}
/** The push payload that the server sends (docs/administer/push.md). */
interface PushPayload extends PushCounts {
  readonly notificationId?: string;
  readonly title?: string;
  readonly body?: string;
  readonly quiet?: boolean;
  /** Set for an encrypted conversation if this device is allowed to show its name. */
  readonly sealed?: 1;
  /** The sender of an encrypted DM, which this device may not have synced yet. */
  readonly senderName?: string;
  readonly encrypted?: EncryptedPush['encrypted'];
}
interface WindowClient {
  focus(): Promise<WindowClient>;
  postMessage(message: unknown): void;
}
/** The service worker globals, which the DOM types do not include. */
interface WorkerScope {
  readonly clients: {
    matchAll(query: {
      type: 'window';
      includeUncontrolled?: boolean;
    }): Promise<readonly WindowClient[]>;
    openWindow(url: string): Promise<unknown>;
  };
  readonly navigator: {
    setAppBadge?(count: number): Promise<void>;
  };
  readonly registration: {
    showNotification(
      title: string,
      options: NotificationOptions & { renotify: boolean; vibrate?: number[] },
    ): Promise<void>;
    getNotifications(filter: { readonly tag: string }): Promise<readonly Notification[]>;
  };
  addEventListener(name: 'install' | 'activate', fn: (e: ExtendableEvent) => void): void;
  addEventListener(name: 'push', fn: (e: PushEvent) => void): void;
  addEventListener(
    name: 'message',
    fn: (e: { data: unknown; source: WindowClient | null }) => void,
  ): void;
  addEventListener(name: 'fetch', fn: (e: FetchEvent) => void): void;
  addEventListener(name: 'notificationclick', fn: (e: NotificationEvent) => void): void;
}

/** The build copies these strings from the catalogs, which are too large to load for every notification. */
declare const WORKER_STRINGS: Record<string, Record<string, string>>;

const worker = globalThis as unknown as WorkerScope;
const FILES: readonly string[] = ['__FILES__'];
const CACHE = 'parley';
const SHARE_CACHE = 'parley-share';
/** The page also writes to this cache, in notifications/worker-state.ts. */
const STATE_CACHE = 'parley-notifications';
/** If a page request takes longer than this, the network is treated as unavailable. */
const PAGE_MS_MAX = 5_000;
/** After this long, the app starts from the cache. A shorter wait would often start the old version after an upgrade. */
const START_MS_MAX = 1_000;
/** How long a click on a notification waits for the app to start. */
const CLICK_MS_MAX = 20_000;
/** Browsers require a notification for every push, so after this long it is shown without the device's data. */
const TEXT_MS_MAX = 5_000;

let lastPush = Promise.resolve();
let pendingClick: { readonly target: string; end(): void } | undefined;

worker.addEventListener('install', (e) => e.waitUntil(precacheFiles()));
worker.addEventListener('activate', (e) => e.waitUntil(pruneCache()));
worker.addEventListener('fetch', (e) => {
  const { pathname, origin } = new URL(e.request.url);
  if (origin !== location.origin) return;
  if (e.request.method === 'POST' && pathname === '/share') e.respondWith(receiveShare(e.request));
  if (e.request.method !== 'GET') return;
  // Paths under /v1/ are handled by the server itself.
  if (pathname.startsWith('/v1/')) return;
  if (e.request.mode === 'navigate')
    e.respondWith(pathname === '/' ? fetchApp(e.request) : fetchPage(e.request));
  else if (FILES.includes(pathname)) e.respondWith(fetchAsset(e.request));
});
worker.addEventListener('push', (e) =>
  e.waitUntil(queuePush((e.data?.json() ?? {}) as PushPayload)),
);
worker.addEventListener('message', ({ data, source }) => {
  if (data === 'listening' && pendingClick) source?.postMessage(pendingClick.target);
  if (data === 'opened') pendingClick?.end();
});
worker.addEventListener('notificationclick', (e) => {
  e.notification.close();
  e.waitUntil(openConversation(String(e.notification.data ?? '').replace(/#.*/, '')));
});

/** Pushes take effect in order, so that a retraction cannot overtake a message that is being decrypted. */
function queuePush(payload: PushPayload): Promise<void> {
  const text = findText(payload);
  const done = lastPush.then(() => handlePush(payload, text));
  lastPush = done.catch(() => undefined);
  return done;
}

/** Never rejects, and resolves in time even if device storage hangs. */
async function findText(payload: PushPayload): Promise<NotificationText> {
  const { kind, conversationId, sealed } = payload;
  if (conversationId === undefined || !(sealed === 1 || (kind === 'message' && hasDecryptor())))
    return payload;
  const [local, decrypted] = await Promise.all([
    withDeadline(findLocalName(conversationId)),
    withDeadline(decryptText(payload)),
  ]);
  const title = local?.name ?? (payload.senderName || undefined);
  if (sealed === 1) return decrypted ?? { title, body: getText('pushedMessage') };
  // The server cannot know the text of an encrypted conversation, so any text that it sends is not a member's.
  return local?.isEncrypted ? {} : payload;
}

async function decryptText(payload: PushPayload): Promise<NotificationText | undefined> {
  if (payload.encrypted === undefined || !hasDecryptor()) return undefined;
  const state = await readState<DecryptionState | null>('/decryption');
  return state ? loadDecryptor().describePush?.(payload as EncryptedPush, state) : undefined;
}

function withDeadline<T>(work: Promise<T>): Promise<T | undefined> {
  return new Promise((resolve) => {
    setTimeout(() => resolve(undefined), TEXT_MS_MAX);
    work.then(resolve, () => resolve(undefined));
  });
}

/** Shows one notification per conversation. The next message replaces it, and reading the conversation elsewhere dismisses it. */
async function handlePush(payload: PushPayload, text: Promise<NotificationText>): Promise<void> {
  const { kind, conversationId, notificationId, quiet } = payload;
  const tag = conversationId ?? notificationId ?? 'parley';
  await updateBadge(payload).catch(() => undefined);
  if (kind === 'read') {
    for (const shown of await worker.registration.getNotifications({ tag })) shown.close();
    return;
  }
  const { title, body } = await text;
  await worker.registration.showNotification(title ?? 'Parley', {
    body:
      kind === 'call'
        ? getText('pushedCall')
        : (body ?? (title === undefined ? getText('pushedMessage') : '')),
    tag,
    icon: (await readState<string>('/icon')) ?? '/icon-192.png',
    data: formatTarget(payload),
    silent: quiet === true,
    // Without this, a notification that replaces another one does not play a sound.
    renotify: quiet !== true,
    ...(kind === 'call' &&
      quiet !== true && { requireInteraction: true, vibrate: [800, 400, 800, 400, 800] }),
  });
}

/** A click opens the part before `#`. The page reads the sequence, in notifications/worker-tray.ts. */
function formatTarget({ conversationId = '', sequence, thread }: PushPayload): string {
  if (conversationId === '' || sequence === undefined) return conversationId;
  return `${conversationId}${thread === 1 ? '/' : '#'}${sequence}`;
}

/** A connected page then replaces the badge with its own count, which is newer and more complete. */
async function updateBadge(payload: PushPayload): Promise<void> {
  const before = (await readState<LocalCount[]>('/counts')) ?? [];
  const { held, badge: count } = applyPush(before, payload);
  if (before.length + held.length > 0)
    await caches
      .open(STATE_CACHE)
      .then((cache) => cache.put('/counts', new Response(JSON.stringify(held))))
      .catch(() => undefined);
  if (count === undefined) return;
  await worker.navigator.setAppBadge?.(count);
  for (const page of await worker.clients.matchAll({ type: 'window', includeUncontrolled: true }))
    page.postMessage({ badge: count });
}

/** Returns undefined if storage cannot be read, which must not prevent a notification. */
async function readState<T>(path: string): Promise<T | undefined> {
  try {
    const response = await caches.match(path, { cacheName: STATE_CACHE });
    return (await response?.json()) as T | undefined;
  } catch {
    return undefined;
  }
}

/** The page names its language in the worker's URL, followed by English if it needs the fallback. */
function getLanguages(): string[] {
  return (new URLSearchParams(location.search).get('languages') ?? 'en').split(',');
}

function getText(key: 'pushedMessage' | 'pushedCall'): string {
  return [...getLanguages(), 'en'].map((id) => WORKER_STRINGS[id]?.[key]).find(Boolean) ?? '';
}

/** Stores content from the system's share sheet on this device until the user chooses a conversation. */
async function receiveShare(request: Request): Promise<Response> {
  try {
    await caches.delete(SHARE_CACHE);
    const cache = await caches.open(SHARE_CACHE);
    const headers = { 'shared-at': String(Date.now()) };
    await cache.put('/share', new Response(await request.formData(), { headers }));
  } catch {
    // The page finds no content and shows an error.
  }
  return Response.redirect('/?share', 303);
}

async function precacheFiles(): Promise<void> {
  if (hasDecryptor()) loadDecryptor();
  const cache = await caches.open(CACHE);
  // Files with a hash in their name never change, so only the page needs to be fetched again.
  const held = new Set((await cache.keys()).map(({ url }) => new URL(url).pathname));
  const needed = FILES.filter((path) => {
    const language = /\/language-(.+)-.{8}\.js$/.exec(path)?.[1];
    return language === undefined || getLanguages().includes(language);
  });
  await cache.addAll(needed.filter((path) => path === '/' || !held.has(path)));
}

/** Runs after all pages from earlier versions have been closed. */
async function pruneCache(): Promise<void> {
  const cache = await caches.open(CACHE);
  for (const request of await cache.keys())
    if (!FILES.includes(new URL(request.url).pathname)) await cache.delete(request);
}

function fetchApp(request: Request): Promise<Response> {
  const page = fetchPage(request);
  const timeout = new Promise((resolve) => setTimeout(resolve, START_MS_MAX));
  return Promise.race([page, timeout.then(async () => (await caches.match('/')) ?? page)]);
}

async function fetchPage(request: Request): Promise<Response> {
  try {
    const answer = await fetch(request, { signal: AbortSignal.timeout(PAGE_MS_MAX) });
    // A 5xx may come from a proxy while the server is unavailable.
    if (answer.status < 500) return answer;
    return (await caches.match('/')) ?? answer;
  } catch (error) {
    const kept = await caches.match('/');
    if (kept === undefined) throw error;
    return kept;
  }
}

async function fetchAsset(request: Request): Promise<Response> {
  return (await caches.match(request)) ?? fetch(request);
}

/**
 * iOS starts a closed app at its start URL and can fail to focus it, and a page that is still loading misses messages. The
 * worker therefore keeps the target until a page has opened it: https://github.com/firebase/firebase-js-sdk/issues/7698
 */
async function openConversation(target: string): Promise<void> {
  const opened = target === '' ? undefined : keepClick(target);
  const [shown] = await worker.clients.matchAll({ type: 'window', includeUncontrolled: true });
  if (target !== '') shown?.postMessage(target);
  const url = target === '' ? '/' : `/#/c/${target}`;
  await Promise.allSettled([shown?.focus() ?? worker.clients.openWindow(url), opened]);
}

function keepClick(target: string): Promise<void> {
  pendingClick?.end();
  return new Promise((resolve) => {
    const timer = setTimeout(() => pendingClick?.end(), CLICK_MS_MAX);
    const end = (): void => {
      clearTimeout(timer);
      pendingClick = undefined;
      resolve();
    };
    pendingClick = { target, end };
  });
}
