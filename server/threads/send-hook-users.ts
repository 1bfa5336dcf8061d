/** Decides in a gateway thread whose content may need a send hook, so that nobody else waits for the main thread. */
import type { Caller } from '../../api/methods/caller.ts';
import { BUILT_IN, getApplication, type ApplicationId } from '../../core/rules/application.ts';
import type { ApplicationPolicy } from '../../core/rules/permissions.ts';

/** The content that PARLEY_SEND_HOOK_URL receives. */
export type ServerHookContent = 'none' | 'messages' | 'all';

export class SendHookUsers {
  readonly #serverContent: ServerHookContent;
  /** The staff of each application that has a hook. */
  readonly #applications = new Map<ApplicationId, readonly string[]>();
  #staff: ReadonlySet<string> | undefined;

  constructor(serverContent: ServerHookContent) {
    this.#serverContent = serverContent;
  }

  setPolicy(id: ApplicationId, policy: ApplicationPolicy | undefined): void {
    if (policy?.hasSendHook === true) this.#applications.set(id, policy.staff);
    else this.#applications.delete(id);
    this.#staff = undefined;
  }

  has({ user, userId }: Caller, kind: string = 'message'): boolean {
    const isWanted =
      this.#serverContent === 'all' ||
      (this.#serverContent === 'messages' && (kind === 'message' || kind === 'edit'));
    if (isWanted && getApplication(user) === BUILT_IN) return true;
    if (this.#applications.size === 0) return false;
    this.#staff ??= new Set([...this.#applications.values()].flat());
    return this.#applications.has(getApplication(user)) || this.#staff.has(userId);
  }
}
