/** Creates, shares and revokes group invite links. */
import type { Conversation, Invitation } from '@parley/sdk';
import { useInfo, useMe } from '@parley/sdk/react';
import { type SubmitEvent, type ReactNode, useCallback, useEffect, useState } from 'react';
import { useSignupPolicy } from '../account/use-signup-policy.ts';
import { Icon } from '@parley/react/internal/ui/icons.tsx';
import { InlineConfirm } from '@parley/react/internal/ui/inline-confirm.tsx';
import { Sheet } from '@parley/react/internal/ui/sheet.tsx';
import { useTimes } from '@parley/react/internal/chat/use-times.tsx';
import { useCopy } from '@parley/react/internal/ui/toasts.tsx';
import { readField } from '@parley/react/internal/text/form-text.ts';
import { getReason, describeReason } from '@parley/react/internal/text/reason-text.ts';
import { useHasFeature } from '@parley/react/internal/chat/use-feature.ts';
import { canManage } from '@parley/react/internal/info/roles.ts';
import { SettingSwitch } from '@parley/react/internal/ui/setting-switch.tsx';
import { strings } from '../i18n/strings.ts';

interface InviteSheetProps {
  readonly conversation: Conversation;
  readonly onClose: () => void;
}

const DAY_MS = 86_400_000;
const TIMES_MS = { never: 0, day: DAY_MS, week: 7 * DAY_MS, month: 30 * DAY_MS } as const;
type ExpiryOption = keyof typeof TIMES_MS;
/** 0 means unlimited. */
const USES = { any: 0, one: 1, ten: 10, hundred: 100 } as const;
type UsesOption = keyof typeof USES;
/** The errors for `accountsOnly` from a node whose upgrade is held, and from an older node. */
const BEFORE_UPGRADE: ReadonlySet<unknown> = new Set(['FEATURE_DISABLED', 'UNKNOWN_FIELD']);

export function InviteSheet({ conversation, onClose }: InviteSheetProps): ReactNode {
  const copy = useCopy();
  const info = useInfo(conversation);
  const me = useMe();
  const hasFeature = useHasFeature();
  const canAllowGuests =
    hasFeature('guests') && !info.encrypted && (!info.channel || canManage(info, me));
  const [wantsGuests, setWantsGuests] = useState(false);
  const accountsOnly = !(canAllowGuests && wantsGuests);
  const [links, setLinks] = useState<readonly Invitation[] | undefined>(undefined);
  const [problem, setProblem] = useState<string | undefined>(undefined);
  const act = useCallback(async (run: () => Promise<void>): Promise<void> => {
    setProblem(undefined);
    try {
      await run();
    } catch (error) {
      setProblem(describeReason(getReason(error)));
    }
  }, []);
  useEffect(() => {
    void act(async () => setLinks(await conversation.invites.list()));
  }, [conversation, act]);
  const make = (e: SubmitEvent<HTMLFormElement>): void => {
    e.preventDefault();
    const usesMax = USES[readField(e.currentTarget, 'uses') as UsesOption];
    const lastsMs = TIMES_MS[readField(e.currentTarget, 'time') as ExpiryOption];
    void act(async () => {
      const limits = {
        ...(usesMax === 0 ? {} : { usesMax }),
        ...(lastsMs === 0 ? {} : { expires: new Date(Date.now() + lastsMs) }),
      };
      const made = await conversation.invites
        .create({ ...limits, accountsOnly })
        .catch((error: unknown) => {
          if (!accountsOnly || !BEFORE_UPGRADE.has(getReason(error))) throw error;
          // If another rule keeps guests out, an ordinary link is enough.
          return canAllowGuests ? undefined : conversation.invites.create(limits);
        });
      if (made === undefined) return setProblem(strings.linkNeedsUpgrade);
      setLinks((now = []) => [made, ...now]);
      copy(made.link);
    });
  };
  const end = ({ inviteId }: Invitation): void =>
    void act(async () => {
      await conversation.invites.revoke(inviteId);
      setLinks((now = []) => now.filter((each) => each.inviteId !== inviteId));
    });
  return (
    <Sheet title={strings.inviteByLink} close={onClose}>
      <div className="sheet-body" aria-busy={links === undefined && problem === undefined}>
        <form className="section" onSubmit={make}>
          <SelectField name="uses" label={strings.linkFor} choices={strings.linkUses} />
          <SelectField
            name="time"
            label={strings.linkUntil}
            choices={strings.linkTimes}
            chosen="week"
          />
          {canAllowGuests && (
            <SettingSwitch
              label={strings.allowGuests}
              note={strings.guestsRead[info.settings.history === 'all' ? 'all' : 'new']}
              isOn={wantsGuests}
              onChange={setWantsGuests}
            />
          )}
          <button type="submit" className="button primary" data-focus>
            {strings.makeLink}
          </button>
          {accountsOnly && <SignupNote />}
        </form>
        {problem !== undefined && (
          <p className="error" role="alert">
            {problem}
          </p>
        )}
        {links !== undefined && links.length > 0 && (
          <section className="section" aria-label={strings.links}>
            <h3>{strings.links}</h3>
            <ul className="card-list">
              {links.map((link) => (
                <InviteItem key={link.inviteId} link={link} onRevoke={() => end(link)} />
              ))}
            </ul>
          </section>
        )}
      </div>
    </Sheet>
  );
}

function SignupNote(): ReactNode {
  const mode = useSignupPolicy()?.mode ?? 'open';
  return (
    <p className="note">
      {strings.linkNeedsAccount}{' '}
      {mode !== 'open' && (mode === 'invite' ? strings.invitedOnly : strings.adminCreatesAccounts)}
    </p>
  );
}

interface SelectFieldProps {
  readonly name: string;
  readonly label: string;
  readonly choices: Readonly<Record<string, string>>;
  readonly chosen?: string;
}

function SelectField({ name, label, choices, chosen }: SelectFieldProps): ReactNode {
  return (
    <div className="field">
      <label htmlFor={`link-${name}`}>{label}</label>
      <select id={`link-${name}`} name={name} className="input" defaultValue={chosen}>
        {Object.entries(choices).map(([value, text]) => (
          <option key={value} value={value}>
            {text}
          </option>
        ))}
      </select>
    </div>
  );
}

function InviteItem({ link, onRevoke }: { link: Invitation; onRevoke: () => void }): ReactNode {
  const copy = useCopy();
  const times = useTimes();
  const [isConfirming, setConfirming] = useState(false);
  const { uses = 0, usesMax = 0, expireTimeMs = 0, guestCount = 0 } = link;
  const facts = [strings.linkFacts(uses, usesMax)];
  if (expireTimeMs > 0) facts.push(strings.linkEnds(times.formatShort(expireTimeMs)));
  if (isConfirming) {
    return (
      <li>
        <InlineConfirm
          question={strings.askEndLink}
          follows={strings.askEndLinkMore(guestCount)}
          yes={strings.endLink}
          onCancel={() => setConfirming(false)}
          onConfirm={onRevoke}
        />
      </li>
    );
  }
  return (
    <li className="person" data-invite={link.inviteId}>
      <span className="stack">
        <span className="name clip">{link.link.replace(/^https?:\/\//, '')}</span>
        <span className="under">
          {link.accountsOnly ? (
            strings.linkAccountsOnly
          ) : (
            <strong>{strings.linkAllowsGuests}</strong>
          )}
        </span>
        <span className="under">{facts.join(' · ')}</span>
      </span>
      <button type="button" className="button small" onClick={() => copy(link.link)}>
        {strings.copy}
      </button>
      <button
        type="button"
        className="icon-button"
        aria-label={strings.endLink}
        onClick={() => setConfirming(true)}
      >
        <Icon name="trash" />
      </button>
    </li>
  );
}
