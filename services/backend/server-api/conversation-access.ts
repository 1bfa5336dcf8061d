/** Resolves a conversation within the caller's application. Any other conversation appears not to exist. */
import { BoundedMap } from '../../../core/collections/bounded-map.ts';
import { isApplicationOwned, REMINDER_KEY_PREFIX } from '../../../core/rules/conversation-owner.ts';
import { ignoreReason } from '../../../core/errors.ts';
import { decodeId, encodeId, type UserId } from '../../../core/ids.ts';
import { deriveKeyedGroup } from '../../../core/rules/system-user.ts';
import { badField } from '../../../api/validation/field-errors.ts';
import type { Plain } from '../../../proto/codec.ts';
import type { DetailsAnswer } from '../../../proto/gen/parley/broker/v1/link_pb.ts';
import type { Application } from '../../accounts/applications/contract.ts';
import type { AppUsers } from '../../accounts/identity/app-users/app-users.ts';
import type { ServerCallContext } from './contract.ts';
import { unknownConversationError, type ConversationStore } from './conversation-store.ts';
import { checkKey, decodeReference, PARLEY_PREFIX, versionConflictError } from './request-rules.ts';
import type { ApplicationId } from '../../../core/rules/application.ts';
import { matchesEtag, parseEtags } from '../../../api/validation/etags.ts';

type Call = Pick<ServerCallContext, 'application' | 'addTarget'>;
type Details = Plain<DetailsAnswer>;

export interface ChangeTarget {
  readonly raw: Uint8Array;
  readonly application: ApplicationId;
  /** The broker checks this version again when it applies each command. 0 matches any version. */
  readonly ifVersion: number;
}

const REMEMBERED_MAX = 20_000;

export class ConversationAccess {
  readonly #store: ConversationStore;
  readonly #accounts: Pick<AppUsers, 'findIncludingErased'>;
  /** A conversation never changes its application. */
  readonly #reachable = new BoundedMap<string, true>(REMEMBERED_MAX);

  constructor(store: ConversationStore, accounts: Pick<AppUsers, 'findIncludingErased'>) {
    this.#store = store;
    this.#accounts = accounts;
  }

  /** Returns the ID of an existing conversation. The reference is a key or `parley:cnv_…`. */
  async resolve(reference: string, call: Call, field = 'conversation'): Promise<Uint8Array> {
    return (await this.open(reference, call, field)).raw;
  }

  /** Like `resolve`, but also returns the conversation. */
  async open(
    reference: string,
    call: Call,
    field = 'conversation',
  ): Promise<{ readonly raw: Uint8Array; readonly details: Details }> {
    const raw = parseReference(reference, call, field);
    const details = await this.find(raw, call.application);
    if (details === undefined) throw unknownConversationError();
    return { raw, details };
  }

  /** Like `open`, but also checks the request's `ifMatch` field. */
  async openForChange(
    request: Readonly<Record<'conversation' | 'ifMatch', string>>,
    call: Call,
  ): Promise<ChangeTarget & { readonly details: Details }> {
    const raw = parseReference(request.conversation, call);
    const details = await this.find(raw, call.application);
    const ifVersion = resolveCondition(details, request.ifMatch);
    if (details === undefined) throw unknownConversationError();
    if (isDm(details)) await this.requireOwned(details);
    return { raw, application: call.application.id, ifVersion, details };
  }

  /** The built-in application can manage the workspace's groups until it is tightened, but only in limited ways. */
  async requireOwned(details: Details): Promise<void> {
    if (!(await this.isOwned(details)))
      throw badField(
        'conversation',
        "belongs to the workspace: this action requires one of your application's conversations",
      );
  }

  /** Call this before succeeding for an unknown key, which may be a Parley ID without its prefix. */
  async rejectBareId(key: string, { application }: Call, field = 'conversation'): Promise<void> {
    const raw = decodeId('cnv', key);
    if (raw !== undefined && (await this.find(raw, application)) !== undefined)
      throw badField(
        field,
        `is Parley's ID for an existing conversation: write it as ${PARLEY_PREFIX}cnv_…`,
      );
  }

  /** Like `resolve`, but usually without a query, so the conversation may not exist or may be deleted. */
  async resolveForSend(reference: string, call: Call, field = 'conversation'): Promise<Uint8Array> {
    const raw = parseReference(reference, call, field);
    if (decodeReference('cnv', reference) === undefined) return raw;
    const { application } = call;
    const entry = `${application.id} ${application.isConfined} ${reference}`;
    if (this.#reachable.get(entry) === true) return raw;
    if ((await this.find(raw, application)) === undefined) throw unknownConversationError();
    this.#reachable.set(entry, true);
    return raw;
  }

  async find(
    raw: Uint8Array,
    application: Pick<Application, 'id' | 'isConfined'>,
  ): Promise<Details | undefined> {
    const details = await this.#store.readDetails(raw).catch(ignoreReason('CONVERSATION_UNKNOWN'));
    if (details === undefined || details.deleted || details.application !== application.id)
      return undefined;
    return !application.isConfined || (await this.isOwned(details)) ? details : undefined;
  }

  /** Returns false for a conversation of the workspace, which the built-in application reaches until it is tightened. */
  async isOwned(details: Details): Promise<boolean> {
    if (isApplicationOwned(details, () => false)) return true;
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the broker returns only valid IDs
    const founders = await this.#accounts.findIncludingErased(details.founderUserIds as UserId[]);
    return isApplicationOwned(details, (id) => founders.some(({ userId }) => userId === id));
  }
}

/** A backend can change only its own application's DMs and group DMs. */
export function isDm({ conversation }: Details): boolean {
  return conversation?.kind === 'direct' || conversation?.groupDm === true;
}

/** Checks an `ifMatch` field, and returns the `ifVersion` for the request's commands. */
export function resolveCondition(details: Details | undefined, ifMatch: string): number {
  if (ifMatch === '') return 0;
  const etag = details?.conversation?.etag;
  if (etag === undefined || !matchesEtag(ifMatch, etag)) throw versionConflictError('conversation');
  return parseEtags(ifMatch).includes('*') ? 0 : Number(etag);
}

/** Does not check access. Only an ID that is derived from a key is certain to belong to the application. */
export function parseReference(reference: string, call: Call, field = 'conversation'): Uint8Array {
  checkKey(reference, field);
  const { id, isConfined } = call.application;
  if (isConfined && reference.startsWith(REMINDER_KEY_PREFIX))
    throw badField(field, `starts with ${REMINDER_KEY_PREFIX}, which is reserved: use another key`);
  const raw = decodeReference('cnv', reference) ?? deriveKeyedGroup(reference, id);
  call.addTarget(encodeId('cnv', raw));
  return raw;
}
