/** Issues and redeems setup links, and serves the workspace's name and logo. */
import { hash, randomBytes } from 'node:crypto';
import type { Clock } from '../core/clock.ts';
import { ParleyError } from '../core/errors.ts';
import type { Logger } from '../core/monitoring/observe.ts';
import { requireOneOf } from '../api/validation/field-errors.ts';
import type { AdminHandlers } from '../platform/service/admin-calls.ts';
import type { AuditLog } from '../services/accounts/audit/contract.ts';
import { usernameTaken } from '../services/accounts/identity/users/accounts.ts';
import { parseUserId } from '../services/accounts/identity/new-ids.ts';
import type {
  SetupCalls,
  SetupRequest,
  WorkspaceProfile,
} from '../services/team/setup/contract.ts';
import { checkProfile } from '../services/team/setup/profile-rules.ts';
import type { AdminAccounts, AdminSettings } from './contract.ts';

interface SetupServiceOptions {
  /** Throws while the accounts database is unavailable. */
  readonly accounts: () => Pick<AdminAccounts, 'setup' | 'administration'>;
  readonly settings: AdminSettings;
  readonly audit: AuditLog;
  readonly clock: Clock;
  readonly log: Logger;
}

type CachedProfile = Pick<WorkspaceProfile, 'name' | 'logoVersion'> & { readonly logo: Uint8Array };

/** Anyone can request the profile, so requests must not each cause a query. */
const PROFILE_CACHE_MS = 1000;

export class SetupService implements SetupCalls {
  readonly #options: SetupServiceOptions;
  #cache: { readonly profile: Promise<CachedProfile>; readonly untilMs: number } | undefined;

  constructor(options: SetupServiceOptions) {
    this.#options = options;
  }

  /** Returns '' if the server needs no setup, or if nobody could sign in with the password that setup asks for. */
  async createSetupCode(): Promise<string> {
    const { accounts, settings, log } = this.#options;
    if (settings.live.config.passwords === 'off') return '';
    const code = randomBytes(24).toString('base64url');
    try {
      return (await accounts().setup.addCode(code)) ? code : '';
    } catch (error) {
      log.info('could not check whether the server needs a setup link', { cause: String(error) });
      return '';
    }
  }

  async checkSetup(code: string): ReturnType<SetupCalls['checkSetup']> {
    const fixed = await this.#checkLink(code);
    const { rows, total } = await this.#options.accounts().setup.listEarlierAccounts();
    const accounts = rows.map(({ userId, username, displayName }) => ({
      userId,
      username,
      displayName,
    }));
    return {
      ...fixed,
      ...(total > 0 && { accounts }),
      ...(total > rows.length && { unlistedCount: total - rows.length }),
    };
  }

  async #checkLink(code: string): ReturnType<SetupCalls['checkSetup']> {
    const { config, origins } = this.#options.settings.live;
    if (config.passwords === 'off' || !(await this.#options.accounts().setup.isValidCode(code)))
      throw invalidLinkError();
    const isSignupFixed = origins.signup !== 'default' && config.signup !== 'local';
    const isEncryptionFixed =
      config.encryption !== 'auto' ||
      origins.encryptByDefault !== 'default' ||
      config.featuresOff.includes('encryption');
    return {
      ...(isSignupFixed && { fixedSignup: config.signup }),
      ...(origins.workspaceType !== 'default' && { fixedWorkspaceType: config.workspaceType }),
      ...(isEncryptionFixed && { isEncryptionFixed }),
    };
  }

  async completeSetup(request: SetupRequest, from: string): Promise<{ readonly userId: string }> {
    const { fixedSignup, fixedWorkspaceType, isEncryptionFixed } = await this.#checkLink(
      request.code,
    );
    const { setup, administration } = this.#options.accounts();
    const signup =
      fixedSignup ?? requireOneOf(request.signup, ['open', 'invite', 'closed'], 'signup');
    const settings = new Map<string, string>(
      fixedSignup === undefined ? [['PARLEY_SIGNUP', signup]] : [],
    );
    if (signup === 'open' && this.#options.settings.live.origins.spamProtection === 'default')
      settings.set('PARLEY_SPAM_PROTECTION', 'on');
    const { config, origins } = this.#options.settings.live;
    if (!config.smtpUrl.isEmpty() && origins.mailNotifications === 'default')
      settings.set('PARLEY_MAIL_NOTIFICATIONS', 'on');
    if (fixedWorkspaceType === undefined && request.workspaceType !== '')
      settings.set(
        'PARLEY_WORKSPACE_TYPE',
        requireOneOf(request.workspaceType, ['team', 'friends'], 'workspaceType'),
      );
    if (!isEncryptionFixed && request.encryptByDefault !== '')
      settings.set(
        'PARLEY_ENCRYPT_BY_DEFAULT',
        requireOneOf(request.encryptByDefault, ['on', 'off'], 'encryptByDefault'),
      );
    const isTeam = (fixedWorkspaceType ?? request.workspaceType) === 'team';
    const profile = checkProfile(request);
    const kept = {
      userIds: request.keptUserIds.map((id) => parseUserId(id, 'keptUserIds')),
      includesUnlisted: request.keepsUnlisted,
    };
    const admin = await administration.office.prepare(request);
    const state = { admin, profile, settings, isTeam, kept };
    const { outcome, disabled = [] } = await setup.complete(request.code, state);
    if (outcome !== 'made') throw outcome === 'taken' ? usernameTaken() : invalidLinkError();
    const { userId } = admin;
    this.#options.audit.enqueue({
      act: 'setup',
      by: userId,
      from,
      about: userId,
      outcome: 'done',
      details: {
        signup,
        ...(disabled.length > 0 && { disabledAccounts: String(disabled.length) }),
      },
    });
    this.#cache = undefined;
    await this.#options.settings.reload();
    return { userId };
  }

  readonly updateWorkspace: AdminHandlers['updateWorkspace'] = async (request) => {
    await this.#options.accounts().setup.writeProfile(checkProfile(request));
    this.#cache = undefined;
    return {};
  };

  async getWorkspaceProfile(): Promise<WorkspaceProfile> {
    const { name, logoVersion } = await this.getWorkspaceLogo();
    const { workspaceType, termsUrl, privacyUrl } = this.#options.settings.live.config;
    return { name, logoVersion, isTeam: workspaceType === 'team', termsUrl, privacyUrl };
  }

  getWorkspaceLogo(): Promise<CachedProfile> {
    const nowMs = this.#options.clock.monotonicMs();
    if (this.#cache === undefined || nowMs >= this.#cache.untilMs)
      this.#cache = { profile: this.#loadProfile(), untilMs: nowMs + PROFILE_CACHE_MS };
    return this.#cache.profile;
  }

  async #loadProfile(): Promise<CachedProfile> {
    const { name = '', logo = '' } = await this.#options.accounts().setup.readProfile();
    const logoVersion = logo && hash('sha256', logo).slice(0, 16);
    return { name, logoVersion, logo: new Uint8Array(Buffer.from(logo, 'base64')) };
  }
}

function invalidLinkError(): ParleyError {
  return new ParleyError(
    'STEP_EXPIRED',
    'this setup link is invalid, expired or already used: sign in, or restart the server for a new link if it has no admin yet',
  );
}
