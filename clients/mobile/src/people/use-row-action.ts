import type { Action } from '@parley/sdk/internal';
import { useAction } from '../ui/errors.ts';
import { showToast } from '../ui/toast.tsx';
import { describeGroupError } from '../ui/group-errors.ts';

/** A row has no place for an error, so the error appears in a toast. */
export function useRowAction(): Action<string>['run'] {
  return useAction((error) => {
    const text = describeGroupError(error);
    showToast(text);
    return text;
  }).run;
}
