/** Reads the mentions in a message's text. */

export interface MentionText {
  readonly entities?: readonly {
    readonly type?: string;
    readonly userId?: string;
    readonly userIds?: readonly string[];
  }[];
}

/** A message can have thousands of entities and thousands of recipients, so each list is scanned once. */
const scanned = new WeakMap<object, Set<string>>();

/** A mention of a user group counts as a mention by name of each of its members. */
export function mentionsByName(text: MentionText | undefined, user: string): boolean {
  return hasMention(text, `@${user}`);
}

/** Whether a message in the main timeline adds to the user's mention badge. */
export function countsAsMention(text: MentionText | undefined, user: string): boolean {
  return mentionsByName(text, user) || hasMention(text, 'mention_all');
}

export function hasMention(
  text: MentionText | undefined,
  target: 'mention_all' | 'mention_here' | `@${string}`,
): boolean {
  const entities = text?.entities;
  if (!entities?.length) return false;
  let targets = scanned.get(entities);
  if (targets === undefined) {
    targets = new Set();
    for (const { type, userId, userIds = [] } of entities)
      if (type === 'mention') targets.add(`@${userId}`);
      else if (type === 'mention_group') for (const id of userIds) targets.add(`@${id}`);
      else if (type?.startsWith('mention')) targets.add(type);
    scanned.set(entities, targets);
  }
  return targets.has(target);
}
