/** Stories that end access to an account: every event of the revocation table, and changes of the sign-in methods. */
import assert from 'node:assert/strict';
import { TOTP } from 'otpauth';
import { signAppJwt } from '../../system/server-api/app-jwt.ts';
import { toAdminRoute, type Json } from '../deployment.ts';
import { EVENTS, type AccessEvent } from '../events.ts';
import { newPassword, type Subject, type SubjectKind } from '../subject.ts';
import { readRevocationTable } from '../table.ts';
import {
  decide,
  isAllowed,
  listItems,
  requestProbe,
  signInWithCode,
  stateProbe,
  toMessage,
} from './access-probes.ts';
import type { Cast, Story } from './cast.ts';

const TOTP_PERIOD_MS = 30_000;
const ROWS: readonly (readonly [SubjectKind, string])[] = [
  ['guest', 'Guest request id'],
  ['bot', 'Bot token'],
  ['app user', "Application user's token"],
];

/** Each event happens to a user, and to each other kind of account whose access it ends. */
function listTableStories(): Story[] {
  const table = readRevocationTable();
  return EVENTS.flatMap((event) => {
    const affected = ROWS.filter(
      ([, row]) => (table.getExpected(row, event.column) ?? 'keeps') !== 'keeps',
    );
    return ['user' as const, ...affected.map(([kind]) => kind)].map((kind) => ({
      name: [event.column, event.variant, kind].filter(Boolean).join(', '),
      isSlow: event.column === 'SSO lock',
      begin: (cast: Cast) => beginEvent(cast, event, kind),
    }));
  });
}

async function beginEvent(
  cast: Cast,
  event: AccessEvent,
  kind: SubjectKind,
): ReturnType<Story['begin']> {
  const subject = await cast.createSubject(kind);
  await event.prepare?.(subject);
  if (kind === 'user') await issueDependents(cast, subject);
  if (kind === 'app user') {
    const token = await signAppJwt(subject.username);
    cast.keep('JWT', requestProbe('POST /v1/auth/exchange', { token }));
  }
  if (event.column === 'Block') {
    const { userId, accessToken } = (await cast.createMember()).session;
    const line = `POST /v1/conversations/direct:${subject.session.userId}/messages`;
    subject.invitees.push(userId);
    cast.keep('blocked user', async (api) =>
      isAllowed(await decide(api, line, accessToken, toMessage('probe'))) ? ['sends a DM'] : [],
    );
  }
  return [() => event.trigger(subject)];
}

/** These credentials end when their creator loses a role or the account. */
async function issueDependents(cast: Cast, subject: Subject): Promise<void> {
  await cast.createInvite(subject.session, subject.group);
  await cast.createIncomingWebhook(subject);
  const token = { name: 'CI', scopes: ['admin'] };
  cast.keepServiceToken(await subject.call(toAdminRoute('CreateToken'), token));
  cast.keepSignupCode(await subject.call(toAdminRoute('CreateInvite'), { uses: 10 }));
}

interface Authenticator {
  readonly totp: TOTP;
  /** Only the first factor has recovery codes. */
  readonly recoveryCodes: readonly string[];
}

async function addAuthenticator(subject: Subject): Promise<Authenticator> {
  const { ticket, secret } = await subject.call('POST /v1/auth/factors', { kind: 'totp' });
  const totp = new TOTP({ secret: String(secret) });
  const added = await subject.call('POST /v1/auth/factors:add', { ticket, code: totp.generate() });
  return { totp, recoveryCodes: (added['recoveryCodes'] ?? []) as string[] };
}

/** The enrollment used up the code of the current period. */
const generateNextCode = ({ totp }: Authenticator): string =>
  totp.generate({ timestamp: Date.now() + TOTP_PERIOD_MS });

const toLogin = ({ username, password }: Subject): object => ({ username, password });

function keepEndedCode(cast: Cast, subject: Subject, getCode: () => string): void {
  cast.keep('2FA code', async (api) =>
    isAllowed(await signInWithCode(api, toLogin(subject), getCode())) ? ['signs in'] : [],
  );
}

function expectCodeToWork(cast: Cast, subject: Subject, getCode: () => string): void {
  cast.checks.push(async () => {
    const { reason } = await signInWithCode(cast.api, toLogin(subject), getCode());
    assert.equal(reason, undefined, 'the current 2FA code must work');
  });
}

async function keepResetLink(cast: Cast, subject: Subject): Promise<string> {
  await subject.confirmEmail();
  const ticket = await subject.requestResetLink();
  cast.keep('reset link', stateProbe('POST /v1/auth/reset:check', { ticket }));
  return ticket;
}

const SIGN_IN_STORIES: readonly Story[] = [
  {
    name: '2FA turned on',
    async begin(cast) {
      const subject = await cast.createMember();
      const turnOn = async (): Promise<void> => {
        const authenticator = await addAuthenticator(subject);
        expectCodeToWork(cast, subject, () => generateNextCode(authenticator));
      };
      return [turnOn];
    },
  },
  {
    name: 'Authenticator replaced',
    isSingleUse: true,
    async begin(cast) {
      const subject = await cast.createMember();
      const old = await addAuthenticator(subject);
      const [factor] = listItems(await subject.call('GET /v1/auth/own'), 'factors');
      return [
        async () => {
          const current = await addAuthenticator(subject);
          expectCodeToWork(cast, subject, () => generateNextCode(current));
        },
        async () => {
          await subject.call('POST /v1/auth/factors:remove', { factorId: factor?.['factorId'] });
          keepEndedCode(cast, subject, () => generateNextCode(old));
        },
      ];
    },
  },
  {
    name: 'Recovery codes renewed',
    isSingleUse: true,
    async begin(cast) {
      const subject = await cast.createMember();
      const [old = ''] = (await addAuthenticator(subject)).recoveryCodes;
      const renew = async (): Promise<void> => {
        const { recoveryCodes } = await subject.call('POST /v1/auth/recovery-codes', {});
        keepEndedCode(cast, subject, () => old);
        expectCodeToWork(cast, subject, () => String((recoveryCodes as string[])[0]));
      };
      return [renew];
    },
  },
  {
    name: 'Recovery code used',
    isSingleUse: true,
    async begin(cast) {
      const subject = await cast.createMember();
      const [used = '', unused = ''] = (await addAuthenticator(subject)).recoveryCodes;
      expectCodeToWork(cast, subject, () => unused);
      const use = async (): Promise<void> => {
        assert.ok(isAllowed(await signInWithCode(cast.api, toLogin(subject), used)));
        keepEndedCode(cast, subject, () => used);
      };
      return [use];
    },
  },
  {
    name: 'Reset link used',
    async begin(cast) {
      const subject = await cast.createMember();
      const reset = { ticket: await keepResetLink(cast, subject), newPassword: newPassword() };
      const use = async (): Promise<void> => {
        await cast.api.call('POST /v1/auth/reset', '', reset);
        subject.password = reset.newPassword;
      };
      return [use];
    },
  },
  {
    name: 'Email address changed',
    async begin(cast) {
      const subject = await cast.createMember();
      await keepResetLink(cast, subject);
      const change = async (): Promise<Json> => {
        const { inbox } = cast.stage.deployment;
        const email = `new-${subject.email}`;
        const { ticket } = await subject.call('PUT /v1/auth/email', { email });
        const code = await inbox.waitForMail(email, /Subject: (.+) is your code/);
        return subject.call('POST /v1/auth/email:confirm', { ticket, code });
      };
      return [change];
    },
  },
  {
    name: 'Sign-in and sign-out',
    isSingleUse: true,
    async begin(cast) {
      const subject = await cast.createSubject();
      return [
        async () => (subject.session = await subject.signIn()),
        () => subject.call('DELETE /v1/auth/sessions/current'),
      ];
    },
  },
  {
    name: 'Copied session detected',
    async begin(cast) {
      const { sessionId, refreshToken } = (await cast.createMember()).session;
      const device = cast.devices.get(sessionId) ?? assert.fail();
      const reuse = async (): Promise<void> => {
        for (let count = 0; count < 2; count++) await device.refresh(cast.api);
        const { reason } = await cast.api.tryCall('POST /v1/auth/refresh', '', { refreshToken });
        assert.equal(reason, 'REFRESH_REUSED');
      };
      return [reuse];
    },
  },
  {
    name: 'Refresh token replaced',
    isSingleUse: true,
    async begin(cast) {
      const device =
        cast.devices.get((await cast.createMember()).session.sessionId) ?? assert.fail();
      const replace = async (): Promise<void> => {
        const { refreshToken } = device.tokens;
        await device.refresh(cast.api);
        // Without `currentOnly`, the probe would end the honest device's session.
        const request = { refreshToken, currentOnly: true };
        cast.keep('replaced token', requestProbe('POST /v1/auth/refresh', request));
      };
      return [replace, replace];
    },
  },
  {
    name: 'Disabled and enabled',
    async begin(cast) {
      const subject = await cast.createSubject();
      await issueDependents(cast, subject);
      const request = { user: subject.username };
      return ['DisableUser', 'EnableUser'].map((method) => () => cast.callAdmin(method, request));
    },
  },
  {
    name: 'Erasure with messages',
    async begin(cast) {
      const subject = await cast.createMember();
      await cast.sendFile(subject.session, subject.group);
      return [() => cast.callAdmin('EraseUser', { user: subject.username, messages: true })];
    },
  },
  {
    name: 'Legal hold on a user',
    async begin(cast) {
      const { userId } = (await cast.createMember()).session;
      cast.watchHold(userId);
      return [() => cast.callAdmin('AddHold', { of: userId, reason: 'case 1' })];
    },
  },
];

export const ACCOUNT_STORIES: readonly Story[] = [...listTableStories(), ...SIGN_IN_STORIES];
