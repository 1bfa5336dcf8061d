/** Authenticator app codes (RFC 6238): six digits that change every 30 seconds. */
import { Secret, TOTP } from 'otpauth';
import { normalizeCode } from '../../../../core/portable/text/typed-input.ts';

const PERIOD_S = 30;
/** Allows for clock drift on phones and for slow typing. */
const WINDOW = 1;

export interface NewTotp {
  /** The secret, for entering manually in the app if the user cannot scan the QR code. */
  readonly secret: string;
  /** The content of the QR code. */
  readonly uri: string;
}

export function generateTotp(account: string, host: string): NewTotp {
  const secret = new Secret({ size: 20 });
  const totp = new TOTP({ issuer: host, label: account, secret, period: PERIOD_S });
  return { secret: secret.base32, uri: totp.toString() };
}

/** Returns the code's counter, which increases with time, or undefined if the code is wrong. */
export function findTotpCounter(secret: string, text: string, nowMs: number): number | undefined {
  const totp = new TOTP({ secret: Secret.fromBase32(secret), period: PERIOD_S });
  const delta = totp.validate({ token: normalizeCode(text), timestamp: nowMs, window: WINDOW });
  return delta === null ? undefined : Math.floor(nowMs / (PERIOD_S * 1000)) + delta;
}
