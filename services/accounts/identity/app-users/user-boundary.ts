/** Decides which users can know of each other: those in the same application, and its users and admitted staff. */
import {
  BUILT_IN,
  getApplicationOfId,
  type ApplicationId,
} from '../../../../core/rules/application.ts';
import { BoundedMap } from '../../../../core/collections/bounded-map.ts';
import type { UserId } from '../../../../core/ids.ts';
import { SYSTEM_USER_ID } from '../../../../core/rules/system-user.ts';
import type { ApplicationDirectory } from '../../applications/contract.ts';
import type { PgAccounts } from '../users/pg-accounts.ts';
import { ANONYMOUS_CALLER } from '../nobody.ts';
import type { AccountRow } from '../ports.ts';

/** Returns the users who are not hidden from the viewer. They do not necessarily exist. */
export type VisibilityFilter = (
  viewer: UserId,
  userIds: readonly UserId[],
) => Promise<readonly UserId[]>;

/** An erased account has no profile, so both the workspace and the built-in application can see it. */
type Owner = ApplicationId | 'workspace' | 'erased';

const OWNERS_MAX = 50_000;

export class UserBoundary {
  readonly #accounts: Pick<PgAccounts, 'findAccounts'>;
  readonly #applications: Pick<ApplicationDirectory, 'get'>;
  /** An account never changes its owner. */
  readonly #owners = new BoundedMap<UserId, Owner>(OWNERS_MAX);

  constructor(
    accounts: Pick<PgAccounts, 'findAccounts'>,
    applications: Pick<ApplicationDirectory, 'get'>,
  ) {
    this.#accounts = accounts;
    this.#applications = applications;
  }

  readonly filterVisible: VisibilityFilter = async (viewer, userIds) => {
    if (viewer === ANONYMOUS_CALLER.userId) return userIds;
    const owners = await this.#findOwners([
      viewer,
      ...userIds.filter((id) => id !== SYSTEM_USER_ID),
    ]);
    const own = owners.get(viewer);
    return userIds.filter((userId) => {
      if (userId === viewer || userId === SYSTEM_USER_ID) return true;
      const other = owners.get(userId);
      if (own === other || this.#isStaff(userId, own) || this.#isStaff(viewer, other)) return true;
      return other === 'erased' && getApplicationOfId(viewer) === BUILT_IN;
    });
  };

  #isStaff(userId: UserId, owner: Owner | undefined): boolean {
    return (
      typeof owner === 'number' && this.#applications.get(owner)?.staff.includes(userId) === true
    );
  }

  /** Until the built-in application is tightened, its users count as part of the workspace, and IDs alone decide. */
  async #findOwners(userIds: readonly UserId[]): Promise<ReadonlyMap<UserId, Owner>> {
    const isTightened = this.#applications.get(BUILT_IN)?.isConfined !== false;
    const owners = new Map<UserId, Owner>();
    const missing: UserId[] = [];
    for (const userId of userIds) {
      const application = getApplicationOfId(userId);
      const known = isTightened ? this.#owners.get(userId) : 'workspace';
      const owner = application === BUILT_IN ? known : application;
      if (owner === undefined) missing.push(userId);
      else owners.set(userId, owner);
    }
    for (const account of await this.#accounts.findAccounts(missing, { allowsStandby: true })) {
      const owner = getOwner(account);
      owners.set(account.userId, owner);
      this.#owners.set(account.userId, owner);
    }
    return owners;
  }
}

function getOwner({ kind, external }: AccountRow): Owner {
  if (kind === 'deleted') return 'erased';
  return external === undefined ? 'workspace' : BUILT_IN;
}
