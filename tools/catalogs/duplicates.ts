/** Finds messages that the clients' catalogs repeat instead of sharing. */
import { parseKey } from '../../core/portable/i18n/catalog.ts';
import { listMessages } from './catalogs.ts';

/** The English messages of each catalog. */
export interface ClientMessages {
  /** Contains both sections. */
  readonly shared: object;
  readonly components: object;
  readonly web: object;
  readonly app: object;
}

/** These messages keep their own text, although another catalog has the same English. */
const ALLOWED = new Set([
  // The meaning differs, so a translation can differ too.
  'app archived',
  'app nameField',
  'app newMessage',
  'app removeMember',
  'app today',
  'components downloaded',
  'web keys.15.1',
  'web profile.expiryTime',
  // Applications can override each of these released keys separately.
  'components chatReasons.CORRUPT_ENTRY',
  'components mentionGroup',
  'components notAMember',
  'components reasons.TOKEN_EXPIRED',
  'components reasons.TOKEN_INVALID',
]);

/** In the browser's catalogs, shorter texts are mostly labels with several meanings, such as "Message". */
const WORDS_MIN = 3;

export function findDuplicates({ shared, ...own }: ClientMessages): string[] {
  const catalogs = [
    ...Object.values(shared).map((section: object) => ['shared', section] as const),
    ...Object.entries(own),
  ];
  const messages = catalogs.flatMap(([catalog, group]) =>
    listMessages(group).map(([key, message]) => ({
      catalog,
      name: parseKey(key)[0],
      text: normalize(key, message),
    })),
  );
  // A message can also hide a whole group.
  const sharedNames = new Set(
    messages.flatMap(({ catalog, name }) =>
      catalog === 'shared' ? [name, name.split('.')[0]] : [],
    ),
  );
  const firstByText = new Map<string, { catalog: string; name: string }>();
  return messages.flatMap(({ catalog, name, text }) => {
    if (catalog !== 'shared' && sharedNames.has(name))
      return `${catalog} ${name} hides the shared message with this key: rename or delete it`;
    if (ALLOWED.has(`${catalog} ${name}`)) return [];
    const first = firstByText.get(text) ?? { catalog, name };
    firstByText.set(text, first);
    if (first.catalog === catalog) return [];
    if (catalog !== 'app' && text.split(' ').length < WORDS_MIN) return [];
    return `${catalog} ${name} repeats ${first.catalog} ${first.name}: keep one message, and put it in the shared catalog if the app uses it. If the meanings differ, list the key in tools/catalogs/duplicates.ts`;
  });
}

/** Ignores the names of parameters and the style of apostrophes. */
function normalize(key: string, message: string): string {
  const names = parseKey(key)
    .slice(1)
    .map(([name]) => name);
  return message
    .replace(/\{([a-z\d]+)/gi, (all, name: string) =>
      names.includes(name) ? `{${names.indexOf(name)}` : all,
    )
    .replaceAll("'", '’');
}
