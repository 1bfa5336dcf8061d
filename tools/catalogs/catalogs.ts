/** Lists and reads the message catalogs. */
import { readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import {
  readCatalogFile,
  ROOT,
  type Section,
  SECTIONS,
  SHARED_FOLDER,
} from '../../clients/i18n/read-messages.ts';

export interface Catalog {
  /** Contains a JSON file for each language. The generated module has the folder's name. */
  readonly folder: string;
  /** The sections of the shared catalog that complete this catalog. */
  readonly sections?: readonly Section[];
  /** The names of the groups that code indexes with arbitrary text, such as a value from the server. */
  readonly lookups?: string;
  /** True if the generated module imports all languages. Browsers download them separately. */
  readonly isBundled?: true;
}

export const APP_FOLDER = 'clients/mobile/src/i18n/messages';

/** The catalogs that have a generated module. */
export const CATALOGS: readonly Catalog[] = [
  {
    folder: SECTIONS.components,
    sections: ['components'],
    lookups:
      'reasons chatReasons fileCauses emojiErrors sidebar.sections assistant.failures schedule.errors',
  },
  {
    folder: SECTIONS.web,
    sections: ['web'],
    lookups: 'approvalStates keepingTimes userDataLimits',
  },
  {
    folder: 'clients/web/src/i18n/console',
    lookups: `settingTexts features channelRoles signupChecks settingChoices origins hops reportActNames reportProofs
      claimsSso`,
  },
  {
    folder: APP_FOLDER,
    sections: ['components', 'web'],
    lookups: 'reasons chatReasons',
    isBundled: true,
  },
  { folder: 'platform/i18n/messages', isBundled: true },
];

export const FOLDERS: readonly string[] = [SHARED_FOLDER, ...CATALOGS.map(({ folder }) => folder)];

/** Returns the messages by language. */
export function readCatalog(folder: string): Record<string, object> {
  const files = readdirSync(join(ROOT, folder)).filter((file) => file.endsWith('.json'));
  return Object.fromEntries(
    files.map((file) => [basename(file, '.json'), readCatalogFile(`${folder}/${file}`)]),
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
