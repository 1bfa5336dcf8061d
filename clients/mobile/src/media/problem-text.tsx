import { Linking, View } from 'react-native';
import { strings } from '../i18n/strings.ts';
import { Button } from '../ui/controls.tsx';
import { ErrorText } from '../ui/screen.tsx';
import type { FileProblem } from './file-problems.ts';

export function ProblemText({ problem }: { problem: FileProblem | undefined }) {
  if (problem === undefined) return null;
  return (
    <View style={{ flexShrink: 1, flexGrow: 1, paddingHorizontal: 20, paddingVertical: 8 }}>
      <ErrorText text={problem.text} />
      {problem.needsPermission && (
        <Button label={strings.openSystemSettings} onPress={() => void Linking.openSettings()} />
      )}
    </View>
  );
}
