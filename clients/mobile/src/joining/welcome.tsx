/** The first screen, which takes a server's address or an invitation. */
import { formatInvitation } from '@parley/sdk/internal';
import { useEffect, useRef, useState } from 'react';
import { strings } from '../i18n/strings.ts';
import { Field } from '../ui/controls.tsx';
import { useAction } from '../ui/errors.ts';
import { listenForInvitations, takeAcceptance } from '../account/incoming-links.ts';
import { type Destination, openServer } from './open-server.ts';
import { isBareCode, parseLink, toPlainLink } from '../account/parse-link.ts';
import { ScanButton } from './scan-button.tsx';
import { SignIn } from './sign-in.tsx';
import { Step } from './step.tsx';

interface WelcomeProps {
  readonly url: string | undefined;
  readonly notice: string | undefined;
  readonly onDone: () => void;
}

export function Welcome({ url = '', notice, onDone }: WelcomeProps) {
  const [text, setText] = useState(url);
  const [destination, setDestination] = useState<Destination>();
  // A code does not name its server, so it waits here for the address.
  const [code, setCode] = useState<string>();
  const action = useAction();
  // The user can submit again during a lookup, and the latest address must choose the server.
  const queue = useRef<Promise<unknown>>(Promise.resolve());
  const open = (input: string): void => {
    if (isBareCode(input)) {
      setCode(input);
      setText(url);
      return action.setError(undefined);
    }
    setText(toPlainLink(input));
    action.run(async () => {
      const link = parseLink(input, code);
      if (link === undefined) throw new Error(strings.badAddress);
      const opening = queue.current.then(() => openServer(link));
      const settled = (queue.current = opening.catch(() => undefined));
      const found = await opening;
      if (queue.current !== settled) return;
      setCode(undefined);
      if (link.isInvitation) setText(formatInvitation(link));
      setDestination(found);
    }, input);
  };
  // Any app or page can send a link, so its server is not contacted until the user agrees.
  const receive = (link: string): void => {
    if (takeAcceptance(link)) return open(link);
    setText(toPlainLink(link));
    action.setError(undefined);
  };
  const switchTo = (link: string): void => {
    setDestination(undefined);
    if (new URL(link).origin === destination?.link.url) return open(link);
    setText(link);
    action.setError(strings.invitationElsewhere(new URL(link).host));
  };
  const isIdle = destination === undefined && !action.isBusy;
  useEffect(() => (isIdle ? listenForInvitations(receive) : undefined), [isIdle]);
  if (destination !== undefined)
    return (
      <SignIn
        {...destination}
        onBack={() => setDestination(undefined)}
        onLink={switchTo}
        onDone={onDone}
      />
    );
  return (
    <Step
      title={strings.welcomeToParley}
      hint={code === undefined ? (notice ?? strings.addressHint) : strings.addressForCode}
      action={action}
      submit={strings.continue}
      onSubmit={() => open(text)}
      footer={<ScanButton onScan={open} />}
    >
      <Field
        label={strings.addressOrLink}
        placeholder="chat.example.com"
        inputMode="url"
        value={text}
        onChangeText={setText}
        onSubmitEditing={() => open(text)}
      />
    </Step>
  );
}
