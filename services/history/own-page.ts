/**
 * Renders a user's data export as a page that any browser can open without a server. The page shows the content of the
 * accompanying JSON files, in English or German.
 */
import { createHash } from 'node:crypto';
import type { OwnAccount } from './own-account.ts';

interface PageParts {
  readonly account: OwnAccount;
  /** The lines of all conversations, one conversation after another (conversation-lines.ts). */
  readonly lines: AsyncIterable<string>;
  readonly nameOf: (userId: string) => string;
  /** Some files are no longer stored. */
  readonly hasFile: (path: string) => boolean;
}

interface ToldFile {
  readonly path: string;
  readonly name?: string;
  readonly mimeType?: string;
}

interface ExportedEntity {
  readonly type: string;
  readonly offset?: number;
  readonly length: number;
  readonly url?: string;
}

/** One line of the export, describing a conversation or a message. */
interface Told {
  readonly type: string;
  readonly id: string;
  readonly kind?: string;
  readonly name?: string;
  readonly encrypted?: boolean;
  readonly members?: readonly { readonly id: string }[];
  readonly sender?: string;
  readonly senderName?: string;
  readonly timeMs?: number;
  readonly text?: string;
  readonly entities?: readonly ExportedEntity[];
  readonly replyTo?: string;
  readonly files?: readonly ToldFile[];
  readonly reactions?: readonly { readonly emoji: string; readonly people: readonly string[] }[];
}

/** Times are written in UTC and converted to the reader's local format when the page is viewed. */
const SCRIPT = `document.documentElement.lang = navigator.language.startsWith('de') ? 'de' : 'en';
const format = new Intl.DateTimeFormat(undefined, { dateStyle: 'medium', timeStyle: 'short' });
addEventListener('toggle', ({ target }) => {
  for (const time of target.querySelectorAll('time')) time.textContent = format.format(new Date(time.dateTime));
}, true);`;

const STYLE = `:root { color-scheme: light dark; background: Canvas; color: CanvasText; font: 1rem/1.5 system-ui, sans-serif }
body { max-width: 46rem; margin: 0 auto; padding: 1rem; overflow-wrap: anywhere }
:root:lang(en) [lang=de], :root:lang(de) [lang=en] { display: none }
summary { cursor: pointer; padding: .75rem 0; font-weight: 600; border-top: 1px solid #8886 }
table { border-collapse: collapse; width: 100%; margin-bottom: 1rem }
td { padding: .25rem .75rem .25rem 0; vertical-align: top }
article { margin: 0 0 1rem; content-visibility: auto; contain-intrinsic-height: auto 4rem }
article p { margin: 0; white-space: pre-wrap }
article.own { border-inline-start: 3px solid #2a7d8c; padding-inline-start: .75rem }
time, small { color: light-dark(#555, #aaa); font-size: .875rem }
img, video { display: block; max-width: 100%; max-height: 24rem; margin-top: .5rem }`;

const POLICY = [
  "default-src 'none'",
  "style-src 'unsafe-inline'",
  `script-src 'sha256-${createHash('sha256').update(SCRIPT).digest('base64')}'`,
  "img-src 'self' file:",
  "media-src 'self' file:",
].join('; ');

export async function* ownPage(parts: PageParts): AsyncGenerator<string> {
  const { user } = parts.account;
  const title = user.displayName || user.username;
  yield `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="${POLICY}">
<meta name="viewport" content="width=device-width">
<title>${safe(title)}</title>
<style>${STYLE}</style>
<script>${SCRIPT}</script>
<main>
<h1>${safe(title)}</h1>
${accountOf(parts)}
<h2>Chats</h2>
`;
  let isOpen = false;
  let place = 0;
  for await (const line of parts.lines) {
    const told = JSON.parse(line) as Told;
    if (told.type === 'conversation') {
      yield `${isOpen ? '</details>\n' : ''}<details><summary>${titleOf(told, parts)}</summary>\n`;
      if (told.encrypted === true)
        yield `<p>${say(
          'End-to-end encrypted: only your devices can show it.',
          'Ende-zu-Ende-verschlüsselt: Nur deine Geräte können das anzeigen.',
        )}</p>\n`;
      isOpen = true;
      place++;
    } else yield messageOf(told, place, parts);
  }
  yield `${isOpen ? '</details>\n' : ''}</main>\n</html>\n`;
}

function accountOf({ account, nameOf }: PageParts): string {
  const { user, devices, sessions, contacts, log } = account;
  const profile = [
    [say('Username', 'Benutzername'), safe(user.username)],
    [say('Name', 'Name'), safe(user.displayName)],
    [say('About you', 'Über dich'), safe(user.statusText ?? '')],
    [say('Signed up', 'Registriert am'), timeOf(user.createTimeMs)],
  ];
  const states = new Map([
    ['friend', say('friend', 'befreundet')],
    ['blocked', say('blocked', 'blockiert')],
  ]);
  return [
    section(say('Account', 'Konto'), profile, true),
    section(
      say('Contacts', 'Kontakte'),
      contacts.map(({ userId, state, updateTimeMs }) => [
        safe(nameOf(userId)),
        states.get(state) ?? '',
        timeOf(updateTimeMs),
      ]),
    ),
    section(
      say('Devices', 'Geräte'),
      devices.map(({ name, platform, createTimeMs }) => [
        safe(name),
        safe(platform),
        timeOf(createTimeMs),
      ]),
    ),
    section(
      say('Active sessions', 'Aktive Sitzungen'),
      sessions.map(({ deviceName, createTimeMs, lastSeenTimeMs }) => [
        safe(deviceName),
        timeOf(createTimeMs),
        timeOf(lastSeenTimeMs),
      ]),
    ),
    section(
      say('Account activity', 'Kontoaktivität'),
      log.map(({ timeMs, act, outcome, from = '' }) => [
        timeOf(timeMs),
        safe(act),
        safe(outcome),
        safe(from),
      ]),
    ),
  ].join('\n');
}

function section(title: string, rows: readonly (readonly string[])[], isOpen = false): string {
  const cells = rows.map((row) => `<tr>${row.map((cell) => `<td>${cell}</td>`).join('')}</tr>`);
  const count = isOpen ? '' : ` (${rows.length})`;
  return `<details${isOpen ? ' open' : ''}><summary>${title}${count}</summary>
<table>${cells.join('\n')}</table></details>`;
}

function titleOf({ kind, name = '', members = [] }: Told, { account, nameOf }: PageParts): string {
  if (name !== '') return safe(name);
  const others = members.filter(({ id }) => id !== account.user.userId);
  if (others.length === 0)
    return kind === 'direct' ? say('Notes', 'Notizen') : say('Group', 'Gruppe');
  return safe(
    others
      .slice(0, 5)
      .map(({ id }) => nameOf(id))
      .join(', '),
  );
}

function messageOf(told: Told, place: number, { account, nameOf, hasFile }: PageParts): string {
  const { id, sender = '', senderName, timeMs = 0, text = '', replyTo, files = [] } = told;
  const own = sender === account.user.userId ? ' class="own"' : '';
  const answers =
    replyTo === undefined
      ? ''
      : ` <small><a href="#c${place}-${safe(replyTo)}">${say('in reply to this message', 'Antwort auf diese Nachricht')}</a></small>`;
  const reactions = (told.reactions ?? []).map(
    ({ emoji, people }) => `${safe(emoji)} ${safe(people.map(nameOf).join(', '))}`,
  );
  return [
    `<article id="c${place}-${safe(id)}"${own}>`,
    `<b>${safe(senderName ?? nameOf(sender))}</b> ${timeOf(timeMs)}${answers}`,
    text === '' ? '' : `<p>${textWithLinks(text, told.entities ?? [])}</p>`,
    ...files.map((file) => fileOf(file, hasFile(file.path))),
    reactions.length === 0 ? '' : `<small>${reactions.join(' · ')}</small>`,
    '</article>\n',
  ].join('');
}

/** Writes each link's address after its label, so that the address survives printing and copying. */
function textWithLinks(text: string, entities: readonly ExportedEntity[]): string {
  const links = entities
    .filter(({ type }) => type === 'link')
    .map(({ offset = 0, length, url = '' }) => ({ offset, end: offset + length, url }))
    .sort((a, b) => a.offset - b.offset);
  let html = '';
  let written = 0;
  for (const { offset, end, url } of links) {
    const start = Math.max(written, offset);
    const isOwnLabel = text.slice(start, end) === url;
    const address = /^(https?|mailto):/i.test(url)
      ? `<a href="${safe(url)}" rel="noreferrer">${safe(url)}</a>`
      : safe(url);
    html += isOwnLabel
      ? safe(text.slice(written, start)) + address
      : `${safe(text.slice(written, end))} (${address})`;
    written = Math.max(written, end);
  }
  return html + safe(text.slice(written));
}

function fileOf({ path, name = '', mimeType = '' }: ToldFile, isThere: boolean): string {
  const text = safe(name || path);
  if (!isThere)
    return `<p><small>${text}: ${say('no longer available', 'nicht mehr verfügbar')}</small></p>`;
  const url = safe(path.split('/').map(encodeURIComponent).join('/'));
  if (/^image\/(png|jpeg|gif|webp|avif)$/.test(mimeType))
    return `<a href="${url}"><img src="${url}" alt="${text}" loading="lazy"></a>`;
  if (mimeType.startsWith('video/')) return `<video src="${url}" controls preload="none"></video>`;
  if (mimeType.startsWith('audio/')) return `<audio src="${url}" controls preload="none"></audio>`;
  return `<p><a href="${url}">${text}</a></p>`;
}

/** The page shows the text that matches the reader's language. */
function say(english: string, german: string): string {
  if (english === german) return english;
  return `<span lang="en">${english}</span><span lang="de">${german}</span>`;
}

function timeOf(timeMs: number): string {
  if (timeMs === 0) return '';
  const time = new Date(timeMs).toISOString();
  return `<time datetime="${time}">${time.slice(0, 16).replace('T', ' ')} UTC</time>`;
}

const UNSAFE: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
  "'": '&#39;',
};

function safe(text: string): string {
  return text.replace(/[&<>"']/g, (character) => UNSAFE[character] ?? '');
}
