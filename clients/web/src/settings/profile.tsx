/** The user's public profile: display name and status text. The username is changed separately. */
import { useClient, useMe } from '@parley/sdk/react';
import { type SubmitEvent, type ReactNode, useState } from 'react';
import { FlagAvatar } from '../art/flag.tsx';
import { PhotoButton } from '../media/photo-button.tsx';
import { readField } from '../text/form-text.ts';
import { getDisplayName } from '../text/names.ts';
import { getReason, describeReason } from '../text/reason-text.ts';
import { strings } from '../i18n/strings.ts';

const NAME_MAX = 100;
const ABOUT_MAX = 140;

export function Profile(): ReactNode {
  const client = useClient();
  const me = useMe();
  const [note, setNote] = useState<string | undefined>(undefined);
  const save = async (e: SubmitEvent<HTMLFormElement>): Promise<void> => {
    e.preventDefault();
    const displayName = readField(e.currentTarget, 'displayName').trim();
    const statusText = readField(e.currentTarget, 'statusText').trim();
    try {
      await client.me.update({
        displayName,
        // Leave out the status text if it hasn't changed, so that the name can still be saved on a server that doesn't
        // support status text.
        ...(statusText === (me.statusText ?? '') ? {} : { statusText }),
      });
      setNote(strings.saved);
    } catch (error) {
      setNote(describeReason(getReason(error)));
    }
  };
  return (
    <form className="section" onSubmit={(e) => void save(e)}>
      <div className="person-line">
        <FlagAvatar id={me.userId} name={getDisplayName(me)} size="big" />
        <div className="field grow">
          <label htmlFor="display-name">{strings.nameOthersSee}</label>
          <input
            id="display-name"
            className="input"
            name="displayName"
            dir="auto"
            maxLength={NAME_MAX}
            autoComplete="name"
            // Reset the field if the name loads late, but keep anything that the user has typed.
            key={me.displayName}
            defaultValue={me.displayName ?? ''}
          />
          {client.features.get()?.has('media') === true && (
            <PhotoButton
              hasPicture={Boolean(me.pictureMediaId)}
              onChange={(pictureMediaId) => client.me.update({ pictureMediaId })}
            />
          )}
        </div>
      </div>
      <div className="field">
        <label htmlFor="status-text">{strings.aboutYou}</label>
        <div className="field-row">
          <input
            id="status-text"
            className="input"
            name="statusText"
            dir="auto"
            maxLength={ABOUT_MAX}
            placeholder={strings.aboutYouHint}
            key={me.statusText}
            defaultValue={me.statusText ?? ''}
          />
          <button type="submit" className="button">
            {strings.save}
          </button>
        </div>
        <p className="note" role="status">
          {note}
        </p>
      </div>
    </form>
  );
}

/** The username, which is used for signing in and lets other people find the user. */
export function Username({ onDone }: { onDone: () => void }): ReactNode {
  const client = useClient();
  const me = useMe();
  const [errorText, setErrorText] = useState<string | undefined>(undefined);
  const save = async (e: SubmitEvent<HTMLFormElement>): Promise<void> => {
    e.preventDefault();
    const username = readField(e.currentTarget, 'username').trim().toLowerCase();
    try {
      if (username !== me.username) await client.me.update({ username });
      onDone();
    } catch (error) {
      setErrorText(
        getReason(error) === 'BAD_FIELD' ? strings.badUsername : describeReason(getReason(error)),
      );
    }
  };
  return (
    <form className="section" onSubmit={(e) => void save(e)}>
      <div className="field">
        <label htmlFor="username">{strings.username}</label>
        <input
          id="username"
          className="input"
          name="username"
          autoComplete="username"
          autoCapitalize="none"
          spellCheck={false}
          autoFocus
          required
          defaultValue={me.username ?? ''}
          aria-invalid={errorText !== undefined}
          aria-describedby="username-note"
        />
        <p
          className={errorText === undefined ? 'note' : 'error'}
          id="username-note"
          role={errorText === undefined ? undefined : 'alert'}
        >
          {errorText ?? strings.newUsernameNote}
        </p>
      </div>
      <button type="submit" className="button primary">
        {strings.save}
      </button>
    </form>
  );
}
