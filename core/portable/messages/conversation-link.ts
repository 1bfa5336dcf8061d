/** The URL fragment that opens a conversation, a thread or a message: `#/c/ID/t/ROOT/SEQUENCE`. */
const CONVERSATION = /^#\/c\/(cnv_[0-9a-z]{26})(?:\/t\/([1-9]\d{0,14}))?(?:\/(\d{1,15}))?$/;

interface LinkTarget {
  readonly conversationId: string;
  readonly root: number | undefined;
  readonly target: number | undefined;
}

export function parseConversationLink(hash: string): LinkTarget | undefined {
  const [, conversationId, root, target] = CONVERSATION.exec(hash) ?? [];
  if (conversationId === undefined) return undefined;
  return { conversationId, root: Number(root) || undefined, target: Number(target) || undefined };
}

/** Omits a thread root or a sequence number of 0. */
export function formatConversationLink(id: string, root?: number, sequence?: number): string {
  return `#/c/${id}${root ? `/t/${root}` : ''}${sequence ? `/${sequence}` : ''}`;
}
