/** Finds the application that an exported user or conversation belongs to. */
import { BUILT_IN, type ApplicationId } from '../../../core/rules/application.ts';
import { isApplicationOwned } from '../../../core/rules/conversation-owner.ts';
import { ignoreReason } from '../../../core/errors.ts';
import type { ApplicationDirectory } from '../../accounts/applications/contract.ts';
import type { IdResolver } from '../../accounts/applications/id-resolver.ts';
import type { BrokerClient } from '../../../platform/broker-client/broker-client.ts';

export interface OwningApplication {
  readonly name: string;
  readonly isConfined: boolean;
  /** The application's ID for the user, or its key for the conversation. Empty if there is none. */
  readonly reference: string;
}

export interface OwnerSources {
  readonly applications: Pick<ApplicationDirectory, 'get'>;
  readonly ids: Pick<IdResolver, 'resolveUsers'>;
  readonly broker: Pick<BrokerClient, 'readDetails'>;
}

/** Returns undefined for the workspace's conversations. */
export async function findConversationOwner(
  sources: OwnerSources,
  raw: Uint8Array,
): Promise<OwningApplication | 'deleted' | undefined> {
  const details = await sources.broker.readDetails(raw).catch(ignoreReason('CONVERSATION_UNKNOWN'));
  if (details === undefined || details.deleted) return 'deleted';
  const founders = await sources.ids.resolveUsers(details.founderUserIds);
  return isApplicationOwned(details, (userId) => founders.get(userId)?.isAppUser === true)
    ? describeOwner(sources, details.application, details.key)
    : undefined;
}

/** Omits workspace accounts. */
export async function findUserOwners(
  sources: OwnerSources,
  userIds: readonly string[],
): Promise<ReadonlyMap<string, OwningApplication>> {
  const owners = new Map<string, OwningApplication>();
  for (const [userId, { application, externalId }] of await sources.ids.resolveUsers(userIds))
    if (application !== BUILT_IN || externalId !== '')
      owners.set(userId, describeOwner(sources, application, externalId));
  return owners;
}

/** A deleted application has no name, so its number is used. */
function describeOwner(
  { applications }: OwnerSources,
  id: ApplicationId,
  reference: string,
): OwningApplication {
  const { name = `#${id}`, isConfined = true } = applications.get(id) ?? {};
  return { name, isConfined, reference };
}
