/** Holds a form's unsaved input. */
import { useState } from 'react';

/**
 * The third function clears the draft after a save. It clears only the value of the render that returned it, so it keeps
 * what the admin enters while the request is in progress.
 */
export function useDraft<T>(empty: T): readonly [T, (draft: T) => void, () => void] {
  const [draft, setDraft] = useState(empty);
  return [draft, setDraft, () => setDraft((current) => (current === draft ? empty : current))];
}
