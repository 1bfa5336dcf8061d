/** Exports all the data that the user can read, as a personal copy or for migration to another server. */
import type { Auth } from '@parley/sdk/auth';
import { useClient } from '@parley/sdk/react';
import { type ReactNode, useState } from 'react';
import { useEncryption } from '../encryption/use-encryption.ts';
import { save, saveBlob } from '../media/save.ts';
import { reasonOf, sentenceOf } from '../text/reason-text.ts';
import { words } from '../words/words.ts';

export function OwnData({ auth }: { auth: Auth }): ReactNode {
  const [trouble, setTrouble] = useState('');
  const take = (): void => {
    setTrouble('');
    exportLink(auth).then(
      (url) => save(url, 'parley.zip'),
      (error: unknown) => setTrouble(sentenceOf(reasonOf(error) ?? 'BACKEND_UNAVAILABLE')),
    );
  };
  return (
    <section className="section" aria-labelledby="own-data-title">
      <h3 id="own-data-title">{words.ownData}</h3>
      <p className="note">{words.ownDataNote}</p>
      <button type="button" className="button" onClick={take}>
        {words.exportData}
      </button>
      <p className="error" role="alert">
        {trouble}
      </p>
      <EncryptedData />
    </section>
  );
}

/** The server's export omits encrypted conversations, so this device exports the ones that it can read. */
function EncryptedData(): ReactNode {
  const client = useClient();
  const { phase } = useEncryption();
  const [said, setSaid] = useState('');
  if (phase === 'locked') return <p className="note">{words.lockedData}</p>;
  if (phase !== 'ready') return null;
  const take = async (): Promise<void> => {
    setSaid(words.oneMoment);
    try {
      const lines: string[] = [];
      for await (const line of client.encrypted?.history() ?? []) lines.push(line);
      saveBlob(new Blob(lines, { type: 'application/jsonl' }), 'parley-encrypted.jsonl');
      setSaid('');
    } catch (error) {
      setSaid(sentenceOf(reasonOf(error) ?? 'BACKEND_UNAVAILABLE'));
    }
  };
  return (
    <>
      <p className="note">{words.encryptedDataNote}</p>
      <button type="button" className="button" onClick={() => void take()}>
        {words.exportEncrypted}
      </button>
      <p className="note" role="status">
        {said}
      </p>
    </>
  );
}

/** Returns a download URL, so that the browser can stream an export of any size to disk. */
async function exportLink(auth: Auth): Promise<string> {
  const { token } = await auth.credential('start');
  const headers = { authorization: `Bearer ${token}` };
  const response = await fetch('/v1/export', { method: 'POST', headers });
  const answer = (await response.json()) as { readonly url?: string };
  if (answer.url !== undefined) return answer.url;
  throw Object.assign(new Error('export failed'), answer);
}
