/** Reads the mentions in a message's text. The SDK contains a copy of this module. */

export interface MentionText {
  readonly entities?: readonly {
    readonly type?: string;
    readonly userId?: string;
    readonly userIds?: readonly string[];
  }[];
}

/** A mention of a user group counts as a mention by name of each of its members. */
export function mentionsByName(text: MentionText | undefined, user: string): boolean {
  return (text?.entities ?? []).some(({ type, userId, userIds }) =>
    type === 'mention_group' ? userIds?.includes(user) : type === 'mention' && userId === user,
  );
}

/** Whether a message in the main timeline adds to the user's mention badge. */
export function countsAsMention(text: MentionText | undefined, user: string): boolean {
  return (
    mentionsByName(text, user) || (text?.entities ?? []).some(({ type }) => type === 'mention_all')
  );
}
