/** The users that a message names. */
interface UserText {
  readonly forwardUserId: string;
  readonly text?: { readonly entities: readonly { readonly userId: string }[] } | undefined;
}

interface UserContent {
  readonly message?: UserText | undefined;
  readonly created?: { readonly userIds: readonly string[] } | undefined;
  readonly member?: { readonly userIds: readonly string[]; readonly by: string } | undefined;
}

/** The result can contain duplicates. */
export function listMessageUsers({
  senderUserId,
  content,
  thread,
}: {
  readonly senderUserId: string;
  readonly content?: UserContent | undefined;
  readonly thread?: { readonly participantUserIds: readonly string[] } | undefined;
}): string[] {
  const { message, created, member } = content ?? {};
  return [
    senderUserId,
    message?.forwardUserId,
    message?.text?.entities.map(({ userId }) => userId),
    created?.userIds,
    member?.userIds,
    member?.by,
    thread?.participantUserIds,
  ]
    .flatMap((ids) => ids ?? [])
    .filter((id) => id !== '');
}
