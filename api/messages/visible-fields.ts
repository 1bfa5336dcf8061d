/** Lists what a user can show to others, for the send hook. A new method or kind of content needs an entry to compile. */
import type { Content } from '../methods/contract.ts';
import type { ModeratedMessage } from '../routines/routine.ts';
import type { MethodName, RequestOf } from '../methods/method-names.ts';

export interface VisibleFields {
  readonly kind: ModeratedMessage['kind'];
  /** The address of the conversation that shows the fields, if it exists already. */
  readonly to?: string;
  readonly text: Readonly<Record<string, string | undefined>>;
  readonly other?: Readonly<Record<string, string | undefined>>;
}

// biome-ignore format: one line per service
type UncheckedMethod =
  | `${string}.${'Get' | 'List' | 'Search'}${string}`
  // `checkSend` checks these messages when they are sent.
  | 'Messages.Send' | `Schedule.${'Create' | 'Update' | 'Cancel'}` | 'Media.MakeLinkCard'
  // The caller is not a signed-in user, or other users cannot read the data.
  | `${'Auth' | 'SignIn' | 'Devices' | 'Keys' | 'UserData' | 'Notifications' | 'Sync' | 'Topics' | 'Notify' | 'Reports'}.${string}`
  | `Bots.${'SetCommands' | 'Press' | 'Run'}` | 'Conversations.ResolveMentions' | 'Messages.SendTyping'
  // The request has no text that clients display.
  | `Users.${'DeleteMe' | 'SetContact'}`
  | `Conversations.${'OpenGroupDm' | 'Close' | 'AddMembers' | 'UpdateMember' | 'RemoveMember' | 'SetMyState'}`
  | `Conversations.${'Create' | 'Revoke' | 'Accept'}Invite`
  | `Channels.${'Preview' | 'Join' | 'SetDefault'}`
  | `Calls.${'Join' | 'Heartbeat' | 'Leave' | 'Signal'}`
  | `Media.${'OpenParts' | 'Complete' | 'Delete'}`
  | `Messages.${'Report' | 'StopPreview'}` | 'Threads.Update' | 'Presence.Set' | 'Emoji.Delete'
  | `Bots.${'RevokeHook' | 'TakeOverHook'}`;

const CALLS: {
  readonly [M in Exclude<MethodName, UncheckedMethod>]: (request: RequestOf<M>) => VisibleFields;
} = {
  'Conversations.Create': ({ name, topic }) => ({ kind: 'conversation', text: { name, topic } }),
  'Conversations.Update': ({ conversationId: to, conversation: given }) => ({
    kind: 'conversation',
    to,
    text: { name: given?.name, topic: given?.topic, description: given?.description },
    other: { pictureMediaId: given?.pictureMediaId },
  }),
  'Users.UpdateMe': ({ user }) => ({
    kind: 'profile',
    text: {
      username: user?.username,
      displayName: user?.displayName,
      title: user?.title,
      statusText: user?.statusText,
      statusEmoji: user?.statusEmoji,
    },
    other: { pictureMediaId: user?.pictureMediaId, pictureUrl: user?.pictureUrl },
  }),
  'Media.Create': ({ name, mimeType }) => ({ kind: 'file', text: { name }, other: { mimeType } }),
  'Emoji.Create': ({ name }) => ({ kind: 'emoji', text: { name } }),
  'Bots.CreateHook': ({ conversationId: to, name }) => ({ kind: 'webhook', to, text: { name } }),
};

export function getVisibleFields(method: MethodName, request: never): VisibleFields | undefined {
  const calls: Partial<Record<MethodName, (request: never) => VisibleFields>> = CALLS;
  return calls[method]?.(request);
}

type VisibleContent = Pick<ModeratedMessage, 'kind' | 'text'> &
  Partial<Pick<ModeratedMessage, 'body' | 'fallback' | 'links' | 'card' | 'attachments'>>;

/** These have no text, or only the server writes them. */
type UncheckedContent = 'delete' | 'pin' | 'created' | 'member' | 'update' | 'trim';

const CONTENTS: Record<
  Exclude<keyof Content, UncheckedContent>,
  (content: Content) => VisibleContent | undefined
> = {
  message: ({ message }) => message && describeMessage('message', message),
  edit: ({ edit }) => edit?.message && describeMessage('edit', edit.message),
  reaction: ({ reaction }) =>
    reaction === undefined || reaction.op === 'remove'
      ? undefined
      : { kind: 'reaction', text: reaction.emoji, body: { reaction } },
  sealed: ({ sealed }) =>
    sealed === undefined || sealed.kind === 'commit' ? undefined : { kind: 'encrypted', text: '' },
};

export function getVisibleContent(content: Content): VisibleContent | undefined {
  return Object.values(CONTENTS)
    .map((describe) => describe(content))
    .find((visible) => visible !== undefined);
}

function describeMessage(
  kind: 'message' | 'edit',
  message: NonNullable<Content['message']>,
): VisibleContent {
  const { text, fallback, card, attachments } = message;
  const urls = (text?.entities ?? []).map(({ url }) => url);
  return {
    ...{ kind, text: text?.body ?? '', fallback, body: { message } },
    links: urls.filter((url) => url !== ''),
    ...(card && { card: { url: card.url, title: card.title, description: card.description } }),
    attachments: attachments.map(({ name, mimeType }) => ({ name, mimeType })),
  };
}
