import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { ID_ALPHABET } from '../../../../core/portable/id-format.ts';
import { findInvitation, formatInvitation } from '../internal/account/invitation-links.ts';
import { hasAgreedToJoin, parsePendingJoin } from '../internal/account/pending-join.ts';
import { parseInvitation } from './invitation.ts';
import type { InvitationParts as Parts } from './invitation-url.ts';

const HERE = 'https://chat.example.org';
const GROUP = '01kd4q8z7ve5wtn2yg6hcm3xbr888xc2gfjacv1';
const SIGNUP = 'aB3-_dEfGh1jKlM-';

function read(text: string, serverUrl?: string): Parts | undefined {
  const parsed = parseInvitation(text, serverUrl);
  return parsed && omitUndefined({ ...parsed, isCertain: undefined });
}

function omitUndefined(parts: object): Parts {
  return JSON.parse(JSON.stringify(parts)) as Parts;
}

const word = (alphabet: string, length: number): fc.Arbitrary<string> =>
  fc.string({ unit: fc.constantFrom(...alphabet.split('')), minLength: length, maxLength: length });
const groupCodes = fc.tuple(word('01234567', 1), word(ID_ALPHABET, 38)).map((all) => all.join(''));
const signupCodes = fc.uint8Array({ minLength: 12, maxLength: 12 }).map((bytes) =>
  btoa(String.fromCharCode(...bytes))
    .replaceAll('+', '-')
    .replaceAll('/', '_'),
);
const urls = fc.constantFrom(HERE, 'https://a-b.example:8443', 'http://192.168.1.5:8080');

/** Every kind of link that the server, the console and the clients create. */
const invitations: fc.Arbitrary<Parts> = fc
  .tuple(urls, groupCodes, signupCodes, fc.constantFrom('ana.maria', 'bo_', 'cy.'))
  .chain(([url, groupCode, code, username]) =>
    fc.constantFrom<Parts[]>(
      { url, groupCode },
      { url, inviteCode: code },
      { url, groupCode, inviteCode: code },
      { url, groupCode, inviteCode: `${code}.${groupCode}` },
      { url, groupCode, inviteCode: `${code}.${groupCode}`, email: "o'neil+x@example.org" },
      { url, inviteCode: `usr_${groupCode.slice(0, 26)}-${code}`, username },
    ),
  );

const surroundings = fc.constantFrom(
  ['', ''],
  [' \n', '\r\n '],
  ['<', '>'],
  ['"', '".'],
  ['(', ')!'],
  ['\u200e', '\u200b'],
  ['Ana invited you to The Ruiz family: ', '. See you there!'],
  ['Join us\n\n', '\n\nThe link expires in 7 days'],
  ['参加：', '。よろしく'],
);
const gaps = fc.constantFrom('\n', '\r\n', ' ', '\n> ');

describe('an invitation', () => {
  it('is read from its link in any surrounding text', async () => {
    const forms = fc.constantFrom<((link: string) => string)[]>(
      (link) => link,
      (link) => link.replace('https://', ''),
      (link) => link.replace(/^[^?]+/, (start) => start.toUpperCase()),
      (link) => link.replaceAll('&', '&amp;'),
      (link) => `[Join](${link})`,
      (link) => `https://example.org/join/us or ${link}`,
      (link) => `https://scanner.example/?url=${encodeURIComponent(link)}&data=05`,
      (link) => `https://l.facebook.com/l.php?u=${encodeURIComponent(link)}&h=AT1`,
      (link) => `https://www.google.com/url?q=${link.replace(/[%&=]/g, encodeURIComponent)}&sa=D`,
      (link) => `https://urldefense.com/v3/__${link}__;!!HXCxUKc!gS3R_a6o$`,
    );
    await fc.assert(
      fc.property(invitations, forms, surroundings, (parts, form, [before, after]) => {
        const text = before + form(formatInvitation(parts)) + after;
        assert.deepEqual(read(text), parts);
        assert.deepEqual(read(text, HERE), parts);
        assert.ok(findInvitation(text, HERE));
      }),
      { numRuns: 500 },
    );
  });

  it('is read from the link that opens the app', async () => {
    await fc.assert(
      fc.property(invitations, (parts) => {
        const link = `parley://invitation?url=${encodeURIComponent(formatInvitation(parts))}`;
        assert.deepEqual(read(link), parts);
      }),
    );
  });

  it('is read from a link whose path or code was wrapped', async () => {
    await fc.assert(
      fc.property(invitations, fc.nat(), gaps, surroundings, (all, at, gap, [before, after]) => {
        const parts = omitUndefined({ ...all, email: undefined, username: undefined });
        const link = formatInvitation(parts);
        const start = parts.url?.length ?? 0;
        const cut = start + (at % (link.length - start));
        assert.deepEqual(read(before + link.slice(0, cut) + gap + link.slice(cut) + after), parts);
      }),
      { numRuns: 500 },
    );
  });

  it('is read from its code, which belongs to the current server', async () => {
    await fc.assert(
      fc.property(groupCodes, signupCodes, surroundings, (groupCode, code, [before, after]) => {
        const [url, upper] = [HERE, groupCode.toUpperCase()];
        assert.deepEqual(read(before + upper + after, url), { url, groupCode });
        assert.deepEqual(read(upper.replace(/.{4}/g, '$& ')), { groupCode });
        assert.deepEqual(read(`${before}${code}.${upper}${after}`, url), {
          url,
          groupCode,
          inviteCode: `${code}.${groupCode}`,
        });
        assert.deepEqual(read(` <${code}>.\n`), { inviteCode: code });
      }),
    );
    assert.deepEqual(read(`Your internationalist code is ${SIGNUP}.`), { inviteCode: SIGNUP });
  });

  it('never takes a server from a damaged link, or gives its code to the current server', async () => {
    await fc.assert(
      fc.property(invitations, fc.nat(), gaps, (parts, at, gap) => {
        const url = 'https://chat.other.example';
        const link = formatInvitation({ ...parts, url });
        const cut = at % link.length;
        const found = read(link.slice(0, cut) + gap + link.slice(cut), HERE);
        assert.equal(found?.url ?? url, url);
      }),
      { numRuns: 1000 },
    );
    for (const text of [
      `${HERE}@other.example/join/${GROUP}`,
      `ana@other.example/join/${GROUP}`,
      `münchen.example/join/${GROUP}`,
      `other/join/${GROUP}`,
      `other.example/${GROUP}`,
      `Go to https://other.example and enter ${SIGNUP}.${GROUP}`,
      `Go to other.example and enter ${SIGNUP}.${GROUP}`,
    ])
      assert.equal(read(text, HERE), undefined, text);
    assert.equal(read(`Go to ${HERE} and enter ${GROUP}`, HERE)?.groupCode, GROUP);
  });

  it('follows the current server to HTTPS, but never to plain HTTP', () => {
    const plain = 'http://chat.example.org';
    assert.equal(read(`${plain}/join/${GROUP}`, HERE)?.url, HERE);
    assert.equal(read(`${HERE}/join/${GROUP}`, plain)?.url, HERE);
    assert.equal(read(`chat.example.org/join/${GROUP}`, plain)?.url, plain);
  });

  it('is not found in ordinary text', () => {
    for (const text of ['', 'hello', HERE, `${HERE}/?invite=`, 'ana@example.org', 'a'.repeat(1e5)])
      assert.equal(read(text, HERE), undefined);
    for (const text of ['responsibilities', 'https://meet.example/join/team', `${HERE}/?signup`])
      assert.equal(findInvitation(text, HERE), undefined, text);
  });

  it('keeps a malformed code from a link, so that the server explains the problem', () => {
    assert.deepEqual(read(`${HERE}/join/abc?invite=de`), {
      url: HERE,
      groupCode: 'abc',
      inviteCode: 'de',
    });
    assert.deepEqual(read(`${HERE}/?signup.`), { url: HERE });
  });
});

describe('a pending join', () => {
  const pending = { url: HERE, code: GROUP, username: 'ana', timeMs: Date.now() };

  it('applies only to its own server, and expires', () => {
    assert.deepEqual(parsePendingJoin(JSON.stringify(pending), HERE), pending);
    assert.equal(parsePendingJoin(JSON.stringify(pending), 'https://other.example'), undefined);
    for (const stored of [null, 'null', '{', JSON.stringify({ ...pending, timeMs: 0 })])
      assert.equal(parsePendingJoin(stored, HERE), undefined);
  });

  it('does not speak for another user of the device', () => {
    assert.equal(hasAgreedToJoin(pending, GROUP, 'ana'), true);
    assert.equal(hasAgreedToJoin(pending, GROUP, 'bo'), false);
    assert.equal(hasAgreedToJoin({ ...pending, username: undefined }, GROUP, 'bo'), true);
    assert.equal(hasAgreedToJoin(pending, 'another', 'ana'), false);
  });
});
