/** The section of the configuration table (config-table.ts) for the operator's custom message rules. */
import { choice, text, type EntryOf } from './config-entry.ts';
import type { Secret } from '../../services/system/secret.ts';

export interface BotConfig {
  readonly sendHookUrl: string;
  readonly sendHookSecret: Secret;
  readonly sendHookUnanswered: 'send' | 'refuse';
}

export const BOT_SETTINGS: { readonly [N in keyof BotConfig]: EntryOf<BotConfig[N]> } = {
  sendHookUrl: text(
    '',
    /^$|^https?:\/\/[^\s/?#@]+([/?#]\S*)?$/,
    'URL without a user name',
    'URL of a [hook](../build/bots.md#moderation-hook) that can reject or modify each message before it is sent. Every send waits up to 300 ms for the response. If empty, no hook is called.',
  ),
  sendHookSecret: {
    type: 'secret',
    default: '',
    unit: 'secret of 16 characters or more',
    pattern: /^$|^.{16,}$/,
    reloadable: false,
    doc: 'Secret that signs requests to `PARLEY_SEND_HOOK_URL`. Required if that URL is set.',
  },
  sendHookUnanswered: choice(
    ['send', 'refuse'],
    'Whether messages are allowed or rejected while `PARLEY_SEND_HOOK_URL` is not responding.',
  ),
};
