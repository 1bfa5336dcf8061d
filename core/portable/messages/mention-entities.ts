/** Reads the mentions in a message's text. */

export interface MentionText {
  readonly entities?: readonly {
    readonly type?: string;
    readonly userId?: string;
    readonly userIds?: readonly string[];
  }[];
}

/** The mentions that the sender of an encrypted message lists outside its ciphertext. */
export interface ListedMentions {
  readonly mentionUserIds?: readonly string[];
  readonly mentionAll?: boolean;
}

interface MentionContent {
  readonly message?: { readonly text?: MentionText | undefined } | undefined;
  readonly sealed?: ListedMentions | undefined;
}

const listedTexts = /* @__PURE__ */ new WeakMap<ListedMentions, MentionText>();

/** Returns the text that the server can read. For an encrypted message, that text has only the listed mentions. */
export function getMentionText(content: MentionContent | undefined): MentionText {
  const listed = content?.sealed;
  if (listed === undefined) return content?.message?.text ?? {};
  const text = listedTexts.get(listed) ?? toMentionText(listed);
  listedTexts.set(listed, text);
  return text;
}

function toMentionText({ mentionUserIds = [], mentionAll }: ListedMentions): MentionText {
  const named = mentionUserIds.map((userId) => ({ type: 'mention', userId }));
  return { entities: mentionAll === true ? [...named, { type: 'mention_all' }] : named };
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
