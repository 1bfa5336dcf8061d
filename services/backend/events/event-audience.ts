/** Selects the events that a reader may see, and adds the application's own IDs to them. */
import { BUILT_IN, getApplicationOfId } from '../../../core/rules/application.ts';
import { SYSTEM_USER_ID } from '../../../core/rules/system-user.ts';
import type { ApplicationDirectory } from '../../accounts/applications/contract.ts';
import type { IdResolver } from '../../accounts/applications/id-resolver.ts';
import type { Audience, EventOwner, SourceEvent, TopicEvent } from './contract.ts';

interface AudienceDependencies {
  readonly ids: Pick<IdResolver, 'resolveUsers' | 'filterApplicationOwned'>;
  readonly applications: Pick<ApplicationDirectory, 'find'>;
}

/** Maps each field that contains a user ID to the field for the application's ID. */
export const USER_FIELDS: readonly (readonly [string, string])[] = Object.entries({
  userId: 'userExternalId',
  senderUserId: 'senderExternalId',
  receiverUserId: 'receiverExternalId',
  reportedUserId: 'reportedExternalId',
  by: 'byExternalId',
});

/** Rejects if an event's owner or IDs cannot be resolved, so that the reader's position stays before the event. */
export async function selectEvents(
  { ids, applications }: AudienceDependencies,
  events: readonly SourceEvent[],
  audience: Audience,
): Promise<readonly TopicEvent[]> {
  const candidates = events.filter((event) => mayInclude(audience, event));
  if (candidates.length === 0) return [];
  const conversations = new Set(candidates.flatMap(({ conversation }) => conversation ?? []));
  const owned = await ids.filterApplicationOwned([...conversations]);
  const users = await ids.resolveUsers(listUsers(candidates));
  const names = new Map<EventOwner, string | undefined>();
  for (const application of new Set(candidates.map(getApplicationNumber)))
    names.set(application, (await applications.find(application))?.name);
  return candidates.flatMap((event) => {
    const { conversation, eventId, topic, type, key, timeMs } = event;
    const application = getApplicationNumber(event);
    // A mention can name any user, so IDs from other applications stay unresolved.
    const getExternalId = (userId = ''): string => {
      const user = users.get(userId);
      return user?.application === application ? user.externalId : '';
    };
    const { userId = '' } = event.data;
    const isOwned =
      conversation === undefined
        ? application !== BUILT_IN ||
          userId === SYSTEM_USER_ID ||
          users.get(userId)?.isAppUser === true
        : owned.has(conversation);
    const owner = isOwned ? application : 'workspace';
    if (!audience(owner)) return [];
    const data = addIds(event, names.get(owner), getExternalId);
    return [{ eventId, topic, type, key, timeMs, data, owner }];
  });
}

/** Decides as much as possible without a lookup. */
function mayInclude(audience: Audience, event: SourceEvent): boolean {
  const application = getApplicationNumber(event);
  return audience(application) || (application === BUILT_IN && audience('workspace'));
}

function getApplicationNumber({ conversation, data }: SourceEvent): number {
  return conversation?.application ?? getApplicationOfId(data['userId'] ?? '');
}

export function listUsers(events: readonly Pick<TopicEvent, 'data'>[]): ReadonlySet<string> {
  const userIds = new Set<string>();
  for (const { data } of events) {
    for (const [field] of USER_FIELDS) userIds.add(data[field] ?? '');
    for (const userId of data['mentions']?.split(' ') ?? []) userIds.add(userId);
  }
  return userIds;
}

function addIds(
  { conversation, data }: SourceEvent,
  application: string | undefined,
  getExternalId: (userId: string | undefined) => string,
): Record<string, string> {
  const fields = { ...data };
  const add = (name: string, value: string | undefined): void => {
    if (value) fields[name] = value;
  };
  if (application !== undefined) {
    add('application', application);
    add('conversationKey', conversation?.key);
    add('conversationType', conversation?.type);
    add('conversationKind', conversation?.kind);
  }
  for (const [field, name] of USER_FIELDS) add(name, getExternalId(data[field]));
  const mentioned = data['mentions']?.split(' ').map(getExternalId).filter(Boolean) ?? [];
  if (mentioned.length > 0) add('mentionExternalIds', JSON.stringify(mentioned));
  return fields;
}
