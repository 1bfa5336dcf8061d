/** Short-lived credentials in the format of coturn's `use-auth-secret` option. */
import { createHmac } from 'node:crypto';
import type { Secret } from '../../../platform/system/secret.ts';
import type { Config } from '../../../platform/config/config-table.ts';

export type TurnSettings = Pick<Config, 'turnUrls' | 'turnSecret' | 'turnRelayOnly'>;

export interface TurnCredential {
  readonly username: string;
  readonly credential: string;
}

const LIFETIME_S = 600;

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
