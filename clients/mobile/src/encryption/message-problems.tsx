/** Explains what encryption means for one row: why a message waits or failed, who cannot read it, and whose keys changed. */
import type { Conversation, MessageRef, MessageRow, SendState, ServiceRow } from '@parley/sdk';
import { SERVICE_NAMES_MAX } from '@parley/sdk/internal';
import { useInfo, useMe, useStore } from '@parley/sdk/react';
import { useState } from 'react';
import { View } from 'react-native';
import { useName } from '../account/avatar.tsx';
import { strings } from '../i18n/strings.ts';
import { useRoutes } from '../routes.ts';
import { Button, Label } from '../ui/controls.tsx';
import { describeReason } from '../ui/errors.ts';

export function isEncryptionProblem(state: SendState): boolean {
  if (state.is === 'SENDING') return state.waitReason !== undefined;
  return state.is === 'FAILED' && ['ENCRYPTION_MISMATCH', 'KEYS_EXHAUSTED'].includes(state.reason);
}

export function SendProblem({ pending }: { pending: MessageRef }) {
  const state = useStore(pending.state);
  if (state.is === 'SENDING' && state.waitUserId) return <Keyless userId={state.waitUserId} />;
  if (state.is === 'SENDING' && state.waitReason)
    return (
      <Hint
        text={
          state.waitReason === 'FEATURE_DISABLED'
            ? strings.linkToStart
            : describeReason(state.waitReason)
        }
      />
    );
  if (state.is !== 'FAILED' || !isEncryptionProblem(state)) return null;
  // `retry` sends such a message in plaintext, so the button says so.
  const isPlain = state.metadata?.['cause'] === 'not_encrypted';
  const keyless = state.reason === 'KEYS_EXHAUSTED' && state.metadata?.['userId'];

  return (
    <View>
      <Label role="alert" size="small" color="danger">
        {strings.notSent} {isPlain ? strings.resendUnencrypted : describeReason(state.reason)}
      </Label>
      {keyless ? <Keyless userId={keyless} /> : null}
      {(isPlain || state.retryable) && (
        <Button
          label={isPlain ? strings.sendUnencrypted : strings.retry}
          onPress={() => pending.retry()}
        />
      )}
      <Button label={strings.discard} onPress={() => pending.cancel()} />
    </View>
  );
}

function Keyless({ userId }: { userId: string }) {
  return <Hint text={strings.noKeysYet(useName(userId))} />;
}

interface RowProps<Row> {
  readonly conversation: Conversation;
  readonly row: Row;
}

/** Follows a message that a recipient cannot read. */
export function Undecrypted({ conversation, row }: RowProps<MessageRow>) {
  const { userId: me } = useMe();
  const { undecrypted = [], resent = [], canSend } = useInfo(conversation);
  const [copy, setCopy] = useState<MessageRef>();
  const copyState = useStore(copy?.state);
  const { sequence = 0 } = row;
  const readers = undecrypted
    .filter(({ from, through }) => from <= sequence && sequence <= through)
    .map(({ userId }) => userId);
  const others = readers.filter((userId) => userId !== me);
  if (!row.mine || row.deleted || others.length === 0) return null;
  const isResent = resent.some(([sender, message]) => sender === me && message === sequence);
  return (
    <View>
      {others.map((userId) => (
        <UndecryptedBy key={userId} userId={userId} />
      ))}
      {isResent && <Hint text={strings.hints.resent} />}
      {!isResent && canSend && (copyState?.is ?? 'FAILED') === 'FAILED' && (
        <Button
          label={strings.hints.resend}
          onPress={() => setCopy(conversation.resend(row.key))}
        />
      )}
    </View>
  );
}

function UndecryptedBy({ userId }: { userId: string }) {
  return <Hint text={strings.hints.undecrypted(useName(userId))} />;
}

/** Follows the service line that reports a changed safety number or new readers. */
export function KeyChangeAdvice({ conversation, row }: RowProps<ServiceRow>) {
  const navigation = useRoutes();
  const { userId: me } = useMe();
  const { changed = [], added = [] } = row.secured ?? {};
  const [userId, ...more] = changed.filter((id) => id !== me);
  const conversationId = conversation.id;
  const showReaders = (): void => navigation.navigate('readers', { conversationId });
  // The line names only the first few new readers.
  if (changed.length === 0)
    return (
      added.length > SERVICE_NAMES_MAX && (
        <Button label={strings.whoCanRead} onPress={showReaders} />
      )
    );
  if (userId === undefined) return <Hint text={strings.ownSafetyChanged} isCentered />;
  const compare = (): void =>
    more.length > 0
      ? showReaders()
      : navigation.navigate('safetyNumber', { userId, conversationId });
  return (
    <>
      <Hint text={strings.whySafetyChanged} isCentered />
      <Button label={strings.compareSafety} onPress={compare} />
    </>
  );
}

function Hint({ text, isCentered = false }: { text: string; isCentered?: boolean }) {
  const style = isCentered && ({ textAlign: 'center', paddingHorizontal: 20 } as const);
  return (
    <Label size="small" color="warning" style={style}>
      {text}
    </Label>
  );
}
