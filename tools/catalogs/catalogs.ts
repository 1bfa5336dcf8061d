/** Lists and reads the message catalogs. */
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';

export interface Catalog {
  /** Contains a JSON file for each language. The generated module has the folder's name. */
  readonly folder: string;
  /** The names of the groups that code indexes with arbitrary text, such as a value from the server. */
  readonly lookups?: string;
  /** True if the generated module imports all languages. Browsers download them separately. */
  readonly isBundled?: true;
}

export const ROOT = join(import.meta.dirname, '../..');

export const CATALOGS: readonly Catalog[] = [
  {
    folder: 'clients/react/src/i18n/messages',
    lookups:
      'reasons chatReasons fileCauses emojiErrors sidebar.sections assistant.failures schedule.errors',
  },
  {
    folder: 'clients/web/src/i18n/messages',
    lookups: 'approvalStates keepingTimes userDataLimits',
  },
  {
    folder: 'clients/web/src/i18n/console',
    lookups: `settingTexts features channelRoles signupChecks settingChoices origins hops reportActNames reportProofs
      claimsSso`,
  },
  { folder: 'clients/mobile/src/i18n/messages', lookups: 'reasons', isBundled: true },
  { folder: 'platform/i18n/messages', isBundled: true },
];

/** Returns the messages by language. */
export function readCatalog({ folder }: Catalog): Record<string, object> {
  const files = readdirSync(join(ROOT, folder)).filter((file) => file.endsWith('.json'));
  return Object.fromEntries(
    files.map((file) => {
      try {
        const text = readFileSync(join(ROOT, folder, file), 'utf8');
        return [basename(file, '.json'), JSON.parse(text.trim()) as object];
      } catch (cause) {
        throw new Error(`${folder}/${file} is not valid JSON`, { cause });
      }
    }),
  );
}

/** Returns each message that is not empty, with its dotted path. */
export function listMessages(group: object, prefix = ''): [path: string, message: string][] {
  return Object.entries(group).flatMap(([key, value]: [string, object | string | null]) => {
    if (!value) return [];
    return typeof value === 'object'
      ? listMessages(value, `${prefix}${key}.`)
      : [[prefix + key, value]];
  });
}
