/** Short-lived credentials in the format of coturn's `use-auth-secret` option. */
import { createHmac } from 'node:crypto';
import type { Secret } from '../../../platform/system/secret.ts';

export interface TurnSettings {
  readonly turnUrls: readonly string[];
  readonly turnSecret: Secret;
  readonly turnRelayOnly: 'off' | 'on';
}

export interface TurnCredential {
  readonly username: string;
  readonly credential: string;
}

/** Captures the scheme, host, port and transport (RFC 7065). */
export const TURN_URL: RegExp =
  /^(turns?):([A-Za-z0-9.-]+|\[[0-9A-Fa-f:]+\])(?::([1-9]\d{0,4}))?(?:\?transport=(udp|tcp))?$/;
const LIFETIME_S = 600;

export function isTurnUrl(text: string): boolean {
  const [, scheme, , port = 0, transport] = TURN_URL.exec(text) ?? [];
  return (
    Number(port) <= 65_535 && (scheme === 'turn' || (scheme === 'turns' && transport !== 'udp'))
  );
}

export function createTurnCredential(
  secret: Secret,
  userId: string,
  nowMs: number,
): TurnCredential {
  const username = `${Math.floor(nowMs / 1000) + LIFETIME_S}:${userId}`;
  return {
    username,
    credential: createHmac('sha1', secret.reveal()).update(username).digest('base64'),
  };
}
