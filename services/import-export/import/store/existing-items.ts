/** Compares an item with the server's own, if no import has recorded it. Releases up to 0.6.0 kept no records. */
import { resolveCaller } from '../../../../api/methods/caller.ts';
import type { Plain } from '../../../../proto/codec.ts';
import type { ImportedItem } from '../../../../proto/gen/parley/admin/v1/admin_pb.ts';
import { callWorkspace, type WorkspacePort } from '../../workspace-port.ts';

/** Caches what it reads, so create one for each call. */
export class ExistingItems {
  readonly #workspace: WorkspacePort;
  /** The values of each user's records, by kind and key. A recently deleted record has an empty value. */
  readonly #userData = new Map<string, Map<string, string>>();

  constructor(workspace: WorkspacePort) {
    this.#workspace = workspace;
  }

  /** Returns undefined if the server has no trace of the item, or does not compare its kind. */
  async compare({
    userId,
    userData,
    userGroup,
    emoji,
  }: Plain<ImportedItem>): Promise<'same' | 'different' | 'deleted' | undefined> {
    if (userData !== undefined) {
      const value = (await this.#listUserData(userId)).get(`${userData.kind} ${userData.key}`);
      if (value === undefined) return undefined;
      return value === '' ? 'deleted' : value === userData.value ? 'same' : 'different';
    }
    // A dry run does not download linked images.
    if (emoji !== undefined && emoji.image.length > 0) {
      const isSame = await this.#workspace.emoji.hasImage(emoji, userId);
      return isSame === undefined ? undefined : isSame ? 'same' : 'different';
    }
    if (userGroup === undefined) return undefined;
    const groups = await this.#workspace.getUserGroups().list();
    const group = groups.find(({ handle }) => handle === userGroup.handle);
    if (group === undefined) return undefined;
    const describe = ({
      name,
      ssoGroup,
      userIds,
    }: Omit<typeof group, 'userGroupId' | 'enabledUserIds'>): string =>
      JSON.stringify([name, ssoGroup, userIds.toSorted()]);
    return describe(group) === describe(userGroup) ? 'same' : 'different';
  }

  async countUserDataTombstones(userId: string): Promise<number> {
    return [...(await this.#listUserData(userId)).values()].filter((value) => value === '').length;
  }

  async #listUserData(userId: string): Promise<ReadonlyMap<string, string>> {
    const cached = this.#userData.get(userId);
    if (cached !== undefined) return cached;
    const values = new Map<string, string>();
    const caller = resolveCaller(userId, []);
    for (let since = 0, hasMore = true; hasMore;) {
      const page = await callWorkspace(this.#workspace, 'UserData.List', { since }, caller);
      for (const { kind, key, value } of page.records) values.set(`${kind} ${key}`, value);
      [since, hasMore] = [page.records.at(-1)?.revision ?? since, page.hasMore];
    }
    this.#userData.set(userId, values);
    return values;
  }
}
