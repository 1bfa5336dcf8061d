/** Remembers what imports of a source created or filled in, so that a later import does not undo a user's deletion. */
import { splitIntoChunks } from '../../../core/collections/chunks.ts';
import { deriveImportedUserId } from '../../accounts/identity/users/imported-users.ts';
import type { SourceUser } from '../contract.ts';
import { DIFFERENCE } from './conversation-tally.ts';
import type { ImportPort } from './import-port.ts';
import type { ParsedHistory } from './read-history.ts';

interface EarlierOptions {
  readonly port: Pick<ImportPort, 'importItems'>;
  readonly history: ParsedHistory;
  readonly source: string;
}

const FACTS_MAX = 500;
const PROFILE_FIELDS = ['title', 'timeZone', 'photo'] as const;
const UNFILLED =
  'merged accounts whose profiles may have been cleared after an import by an earlier release (not filled in: their users can edit them)';

export class EarlierImports {
  /** True if a release that kept no records created one of the export's accounts or groups. */
  hasUnrecorded = false;
  readonly #options: EarlierOptions;
  /** The fields of merged accounts that this import offers for the first time. */
  readonly #offered = new Set<string>();

  constructor(options: EarlierOptions) {
    this.#options = options;
  }

  /**
   * Call this before creating anything, so that a resumed import recognizes its own accounts and groups. Returns the
   * export's people, without the profile fields that a merged account must not get again.
   */
  async begin(): Promise<readonly SourceUser[]> {
    const { history } = this.#options;
    const [existing, added]: [string[], string[]] = [[], []];
    for (const key of history.people.keys())
      if (!history.existingUserIds.has(key)) added.push(`account ${key}`);
      else if (!this.#isMerged(key)) existing.push(`account ${key}`);
    for (const [key, { kind }] of history.conversations)
      if (kind === 'group' && !history.renamedChannels.has(key))
        (history.existingGroups.has(key) ? existing : added).push(
          `group ${history.getGroupKey(key)}`,
        );
    const known = await this.#send(existing, { dryRun: true });
    this.hasUnrecorded = existing.some((fact) => !known.has(fact));
    await this.#send(added, { dryRun: false });
    return this.#limitProfiles([...history.people.values()]);
  }

  /** Lets a later import set a photo that this import could not store. */
  postponePhoto(key: string): void {
    this.#offered.delete(this.#toFact('photo', key));
  }

  async recordProfiles(): Promise<void> {
    await this.#send([...this.#offered], { dryRun: false });
  }

  /** The server fills an imported account only until it is claimed. A merged account gets each field once. */
  async #limitProfiles(people: readonly SourceUser[]): Promise<readonly SourceUser[]> {
    const listFields = (person: SourceUser) =>
      this.#isMerged(person.key) ? PROFILE_FIELDS.filter((field) => person[field]) : [];
    const facts = people.flatMap((person) =>
      listFields(person).map((field) => this.#toFact(field, person.key)),
    );
    const known = await this.#send(facts, { dryRun: true });
    return people.map((person) => {
      const limited = { ...person };
      let isUnclear = false;
      for (const field of listFields(person)) {
        const fact = this.#toFact(field, person.key);
        if (known.has(fact) || this.hasUnrecorded) delete limited[field];
        else this.#offered.add(fact);
        isUnclear ||= this.hasUnrecorded && !known.has(fact);
      }
      if (isUnclear) this.#options.history.report.note(UNFILLED, person.username, DIFFERENCE);
      return limited;
    });
  }

  #isMerged(key: string): boolean {
    const userId = this.#options.history.existingUserIds.get(key);
    return userId !== undefined && userId !== deriveImportedUserId(this.#options.source, key);
  }

  #toFact(field: (typeof PROFILE_FIELDS)[number], key: string): string {
    return `${field} ${this.#options.history.existingUserIds.get(key) ?? ''}`;
  }

  /** Returns the facts that were already recorded. */
  async #send(
    all: readonly string[],
    { dryRun }: { readonly dryRun: boolean },
  ): Promise<ReadonlySet<string>> {
    const { port, source } = this.#options;
    const known = new Set<string>();
    for (const some of splitIntoChunks(all, FACTS_MAX)) {
      const facts = some.map((fact) => fact.toWellFormed());
      const found = new Set((await port.importItems({ source, facts, dryRun })).knownFacts);
      for (const fact of some) if (found.has(fact.toWellFormed())) known.add(fact);
    }
    return known;
  }
}
