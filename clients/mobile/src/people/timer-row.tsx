/** Shows and sets the timer for disappearing messages. */
import { ClientError, type Conversation } from '@parley/sdk';
import { type MessageTimer, useMessageTimer } from '@parley/sdk/internal';
import { useClient } from '@parley/sdk/react';
import { useState } from 'react';
import { View } from 'react-native';
import { strings } from '../i18n/strings.ts';
import { Label } from '../ui/controls.tsx';
import { useAction } from '../ui/errors.ts';
import { describeGroupError } from '../ui/group-errors.ts';
import { Row } from '../ui/rows.tsx';
import { ErrorText } from '../ui/screen.tsx';
import { Sheet } from '../ui/sheet.tsx';
import { formatTimer } from '../ui/time.ts';

export function TimerRow({ conversation }: { conversation: Conversation }) {
  const timer = useMessageTimer(conversation);
  const [isOpen, setOpen] = useState(false);
  if (timer === undefined) return null;
  const current = describeTimer(timer.timerMs);
  return (
    <>
      <Row
        icon="timer"
        title={strings.vanishing}
        detail={timer.needsAdmin ? `${current} · ${strings.timer.adminsOnly}` : current}
        onPress={timer.canChange ? () => setOpen(true) : undefined}
      />
      {isOpen && <TimerSheet {...{ conversation, timer }} onClose={() => setOpen(false)} />}
    </>
  );
}

interface TimerSheetProps {
  readonly conversation: Conversation;
  readonly timer: MessageTimer;
  readonly onClose: () => void;
}

function TimerSheet({ conversation, timer, onClose }: TimerSheetProps) {
  const { connection } = useClient();
  const { run, error } = useAction(describeGroupError);
  const save = async (messageTimerMs: number): Promise<void> => {
    if (messageTimerMs === timer.timerMs) return onClose();
    // The request would wait for a connection, and change the timer after the user has canceled.
    if (!['live', 'catching-up'].includes(connection.get().phase))
      throw new ClientError('BACKEND_UNAVAILABLE', 'the client is offline');
    await conversation.update({ messageTimerMs });
    onClose();
  };
  return (
    <Sheet isMenu title={strings.vanishing} onClose={onClose}>
      <View style={{ paddingHorizontal: 20, paddingBottom: 8, gap: 8 }}>
        <Label color="muted">{strings.timer.note}</Label>
        <ErrorText text={error} />
      </View>
      <View role="radiogroup" aria-label={strings.vanishing}>
        {timer.choicesMs.map((ms) => (
          <Row
            key={ms}
            title={describeTimer(ms)}
            isRadio
            isChecked={ms === timer.timerMs}
            onPress={() => run(() => save(ms), ms)}
          />
        ))}
      </View>
    </Sheet>
  );
}

function describeTimer(durationMs: number): string {
  return durationMs === 0 ? strings.timer.off : formatTimer(durationMs);
}
