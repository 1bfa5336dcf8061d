/** Applies the admin's decisions about which people in an export already have accounts. */
import type { Plain } from '../../../proto/codec.ts';
import type * as admin from '../../../proto/gen/parley/admin/v1/admin_pb.ts';
import type { AccessOptions } from '../import/access/contract.ts';
import type { ImportPort } from '../import/import-port.ts';
import type { ParsedHistory } from '../import/read-history.ts';
import type { JobChoices } from './contract.ts';

const OWN_KEY_IGNORED =
  'people who keep their account from an earlier import, although you chose them as yourself';

/**
 * Returns a port that merges only the person whom the admin chose as themselves, and the usernames that the dry run
 * showed. Otherwise, someone who signs up after the dry run could take over a colleague's history.
 */
export function applyAccountChoices(
  port: ImportPort,
  { people, report }: Pick<ParsedHistory, 'people' | 'report'>,
  { existing, ownKey, operator }: Pick<JobChoices, 'existing' | 'ownKey' | 'operator'>,
  takenUsernames: readonly string[],
): ImportPort & Pick<AccessOptions, 'isMerged'> {
  const confirmed = new Set(existing === 'same' ? takenUsernames : []);
  confirmed.delete(operator);
  const merged = new Set<string>();
  for (const { key, username } of people.values()) if (confirmed.has(username)) merged.add(key);
  const own = people.get(ownKey);
  if (own !== undefined) {
    people.set(ownKey, { ...own, username: operator, isOperator: true });
    merged.add(ownKey);
  }
  const importPeople: ImportPort['importPeople'] = async (request) => {
    const all = Array.from(request.people ?? [], (person, at) => {
      const key = person instanceof Uint8Array ? '' : (person.key ?? '');
      return { person, at, key, mode: merged.has(key) ? 'same' : 'new' };
    });
    const accounts: Plain<admin.ImportedAccount>[] = [];
    for (const mode of ['same', 'new']) {
      const some = all.filter((each) => each.mode === mode);
      if (some.length === 0) continue;
      const part = { ...request, existing: mode, people: some.map(({ person }) => person) };
      const response = await port.importPeople(part);
      for (const [i, { at, key }] of some.entries()) {
        const account = response.accounts[i];
        if (account === undefined) continue;
        accounts[at] = account;
        if (key === ownKey && account.username !== operator)
          report.note(OWN_KEY_IGNORED, account.username, { isExpected: true });
      }
    }
    return { accounts, taken: [] };
  };
  return { ...port, importPeople, isMerged: ({ key }) => merged.has(key) };
}
