/** The message menu's rows for sharing or saving files. */
import type { Conversation, MessageRow } from '@parley/sdk';
import { View } from 'react-native';
import { strings } from '../i18n/strings.ts';
import { Row } from '../ui/rows.tsx';
import { listFiles } from './attachments.tsx';
import { getFileName } from './file-names.ts';
import { ProblemText } from './problem-text.tsx';
import { Progress } from './progress.tsx';
import { type FileRef, shareFile, useDownload, useLoad } from './use-file.ts';

interface ShareRowsProps {
  readonly conversation: Pick<Conversation, 'id'>;
  readonly row: MessageRow;
  readonly onDone: () => void;
}

export function ShareRows({ conversation, row, onDone }: ShareRowsProps) {
  return listFiles(conversation.id, row).map((ref) => (
    <ShareRow key={ref.index} {...ref} onDone={onDone} />
  ));
}

/** The menu stays open meanwhile, because iOS cannot present the share sheet from a modal that is closing. */
function ShareRow({ onDone, ...ref }: FileRef & Pick<ShareRowsProps, 'onDone'>) {
  const { done, error, start, cancel } = useDownload(useLoad(ref));
  const share = (): void => start((uri) => shareFile(uri, ref.file).then(onDone));
  return (
    <>
      <Row
        icon={done === undefined ? 'share' : 'close'}
        title={done === undefined ? strings.shareFile : strings.cancelDownload}
        detail={getFileName(ref.file)}
        onPress={done === undefined ? share : cancel}
      />
      {done !== undefined && (
        <View style={{ paddingHorizontal: 20 }}>
          <Progress label={strings.downloading} done={done} />
        </View>
      )}
      <ProblemText problem={error === undefined ? undefined : { text: error }} />
    </>
  );
}
