interface ThreadFields {
  readonly threadRoot?: number | undefined;
  readonly threadBroadcast?: boolean | undefined;
}

interface Content {
  readonly message?: ThreadFields | undefined;
  readonly sealed?: ThreadFields | undefined;
}

/** Whether the content is a reply that was not also sent to the conversation's main timeline. */
export function isThreadOnly(content: Content | undefined): boolean {
  const fields = content?.message ?? content?.sealed;
  return Boolean(fields?.threadRoot) && !fields?.threadBroadcast;
}
