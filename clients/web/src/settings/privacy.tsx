/** Privacy settings and blocked users. */
import type { Privacy as PrivacyChoices } from '@parley/sdk';
import { useClient, useMe, useStore } from '@parley/sdk/react';
import { type ReactNode, useState } from 'react';
import { FlagAvatar } from '@parley/react/internal/art/flag.tsx';
import { SettingSwitch } from '@parley/react/internal/ui/setting-switch.tsx';
import { useHasFeature } from '@parley/sdk/internal';
import { useName } from '@parley/react/internal/names/use-title.ts';
import {
  setLinkPreviews,
  areLinkPreviewsOn,
} from '@parley/react/internal/media/link-preview-setting.ts';
import { useAction } from '@parley/react/internal/ui/use-action.ts';
import { describeError } from '@parley/react/internal/text/reason-text.ts';
import { strings } from '../i18n/strings.ts';

const AUDIENCES = ['all', 'contacts', 'none'] as const;

export function Privacy(): ReactNode {
  const client = useClient();
  const { privacy, kind, timeZoneHidden } = useMe();
  // Apply the choice optimistically, and revert it if the server rejects it.
  const [chosen, setChosen] = useState<PrivacyChoices>({});
  const { reads = 'all', lastSeen = 'all' } = { ...privacy, ...chosen };
  const { run, error: errorText } = useAction((error) => {
    setChosen({});
    return describeError(error);
  });
  const choose = (change: PrivacyChoices): void => {
    setChosen({ ...chosen, ...change });
    run(() => client.me.update({ privacy: change }), change);
  };
  return (
    <>
      <fieldset className="section plain">
        <legend>{strings.whoSeesYou}</legend>
        <div className="choice">
          {AUDIENCES.map((audience) => (
            <label key={audience}>
              <input
                type="radio"
                name="last-seen"
                checked={lastSeen === audience}
                onChange={() => choose({ lastSeen: audience })}
              />
              <span>{strings.audiences[audience]}</span>
            </label>
          ))}
        </div>
      </fieldset>
      <SettingSwitch
        label={strings.readReceipts}
        note={strings.readReceiptsNote}
        isOn={reads === 'all'}
        onChange={(isOn) => choose({ reads: isOn ? 'all' : 'none' })}
      />
      <p className="error" role="alert">
        {errorText}
      </p>
      {/* Guests have no time zone. */}
      {kind !== 'guest' && (
        <SettingSwitch
          label={strings.profile.showLocalTime}
          note={strings.profile.showLocalTimeNote}
          isOn={!timeZoneHidden}
          onChange={(isOn) => run(() => client.me.update({ timeZoneHidden: !isOn }), isOn)}
        />
      )}
      <LinkPreviewSetting />
      <BlockedUsers />
    </>
  );
}

/** A per-device setting that controls whether link previews are requested from the server. */
function LinkPreviewSetting(): ReactNode {
  const isOffered = useHasFeature()('cards');
  const [isOn, setOn] = useState(areLinkPreviewsOn);
  if (!isOffered) return null;
  const choose = (): void => {
    setLinkPreviews(!isOn);
    setOn(!isOn);
  };
  return (
    <SettingSwitch
      label={strings.linkCards}
      note={strings.linkCardsNote}
      isOn={isOn}
      onChange={choose}
    />
  );
}

function BlockedUsers(): ReactNode {
  const contacts = useStore(useClient().people.contacts);
  const blocked = [...contacts].filter(([, state]) => state === 'blocked');
  return (
    <section className="section" aria-labelledby="blocked-title">
      <h3 id="blocked-title">{strings.blockedPeople}</h3>
      {blocked.length === 0 && <p className="note">{strings.nobodyBlocked}</p>}
      <ul className="card-list">
        {blocked.map(([userId]) => (
          <BlockedUser key={userId} userId={userId} />
        ))}
      </ul>
    </section>
  );
}

function BlockedUser({ userId }: { userId: string }): ReactNode {
  const { people: users } = useClient();
  const name = useName(userId) || strings.someone;
  const { run, error: errorText = '' } = useAction();
  return (
    <li className="person" data-blocked={userId}>
      <FlagAvatar id={userId} name={name} size="small" />
      <span className="stack">
        <span className="name clip" dir="auto">
          {name}
        </span>
        {errorText !== '' && <span className="error">{errorText}</span>}
      </span>
      <button
        type="button"
        className="button small"
        aria-label={strings.unblockPerson(name)}
        onClick={() => run(() => users.setContact(userId, 'none'))}
      >
        {strings.unblock}
      </button>
    </li>
  );
}
