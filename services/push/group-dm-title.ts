/** A group DM has no name, so its notifications list the recipient's fellow members. */
import { encodeUuid } from '../../core/ids.ts';
import { truncateLine } from '../../core/truncate-line.ts';
import type { Plain } from '../../proto/codec.ts';
import type { Notice } from '../../proto/gen/parley/broker/v1/link_pb.ts';

const TITLE_MAX = 100;

export function listTitleUsers({ groupDmUsers }: Plain<Notice>): string[] {
  return groupDmUsers.map(encodeUuid);
}

/** `recipient` and the keys of `names` are UUIDs. */
export function getGroupTitle(
  notice: Plain<Notice>,
  recipient: string,
  names: ReadonlyMap<string, string>,
): string {
  if (!notice.groupDm) return notice.name;
  const others = listTitleUsers(notice).filter((user) => user !== recipient);
  const title = others.flatMap((user) => names.get(user) ?? []).sort((a, b) => a.localeCompare(b));
  return truncateLine(title.join(', '), TITLE_MAX);
}
