/** The import page: upload an export, review the dry run, and follow the import. */
import { type ReactNode, useEffect, useRef, useState } from 'react';
import { Icon } from '@parley/react/internal/ui/icons.tsx';
import { getErrorText, useAdmin } from './admin-client.ts';
import { adminStrings } from './admin-strings.ts';
import { ActionButton, ErrorMessage, formatBytes, Section } from './components.tsx';
import { ImportChoices } from './import-choices.tsx';
import type { ImportJob } from './contract.ts';
import { Summary } from './import-summary.tsx';
import { startUpload, stopUpload, type Upload, useUpload } from './import-upload.ts';
import './import.css';
import { buildLink } from './route.ts';

const POLL_MS = 1000;
const STAGES = {
  uploading: 0,
  failed: 0,
  canceled: 0,
  checking: 1,
  ready: 1,
  importing: 2,
  done: 3,
};

export function Import(): ReactNode {
  const text = adminStrings.importing;
  const admin = useAdmin();
  const upload = useUpload();
  const { job, error, refetch } = useJob(upload === undefined);
  const state = upload === undefined ? job?.state : 'uploading';
  const stage = STAGES[state ?? 'uploading'];
  const steps = useRef<HTMLOListElement>(null);
  // The control that had focus disappears with its step.
  useEffect(() => {
    if (document.activeElement === document.body) steps.current?.focus({ preventScroll: true });
  }, [state, upload === undefined]);
  const cancel = (
    <ActionButton
      label={state === 'importing' ? text.stop : text.discard}
      isDestructive
      {...(state === 'importing' && { confirm: [text.stopQuestion, text.stopFollows] as const })}
      act={async () => {
        const { jobId, state: now } = await admin.call('GetImportJob');
        // An upload that failed to start must not cancel another admin's import.
        const isShown = upload === undefined ? jobId === job?.jobId : now === 'uploading';
        if (isShown) await admin.call('CancelImportJob', { jobId });
        stopUpload();
        refetch();
      }}
    />
  );
  return (
    <>
      <ol className="import-steps" aria-label={text.steps} tabIndex={-1} ref={steps}>
        {text.stages.map((name, i) => (
          <li key={name} aria-current={i === stage ? 'step' : undefined} data-reached={i <= stage}>
            {name}
          </li>
        ))}
      </ol>
      {upload !== undefined ? (
        <Uploading upload={upload}>{cancel}</Uploading>
      ) : (
        <>
          <ErrorMessage text={error} onRetry={refetch} />
          {job !== undefined && <JobStep job={job} refetch={refetch} cancel={cancel} />}
        </>
      )}
    </>
  );
}

/** Keeps the last job on screen while the server restarts. */
function useJob(isWanted: boolean): { job?: ImportJob; error?: string; refetch: () => void } {
  const admin = useAdmin();
  const [result, setResult] = useState<{ job?: ImportJob; error?: string }>({});
  const [turn, setTurn] = useState(0);
  useEffect(() => {
    if (!isWanted) return setResult({});
    let timer: ReturnType<typeof setTimeout> | undefined;
    let isGone = false;
    let job: ImportJob | undefined;
    const poll = async (): Promise<void> => {
      let error: string | undefined;
      job = await admin.call('GetImportJob').catch((thrown: unknown) => {
        error = getErrorText(thrown);
        return job;
      });
      if (isGone) return;
      setResult({ ...(job && { job }), ...(error !== undefined && { error }) });
      if (job?.state === 'checking' || job?.state === 'importing')
        timer = setTimeout(() => void poll(), POLL_MS);
    };
    void poll();
    return () => {
      isGone = true;
      clearTimeout(timer);
    };
  }, [admin, isWanted, turn]);
  return { ...result, refetch: () => setTurn((now) => now + 1) };
}

interface JobStepProps {
  readonly job: ImportJob;
  readonly refetch: () => void;
  readonly cancel: ReactNode;
}

function JobStep({ job, refetch, cancel }: JobStepProps): ReactNode {
  const text = adminStrings.importing;
  const { state, fileName = '', sizeBytes, summary = {}, error, step, done = 0, total = 0 } = job;
  if (state === 'checking' || state === 'importing') {
    const counted = done < total ? text.messagesOf(done, total) : text.activity.finishing;
    const status = step === 'messages' ? counted : text.activity[step ?? 'starting'];
    return (
      <Section title={text[state]} note={text.keepsRunning}>
        <Progress name={fileName} status={status} value={total > 0 ? done / total : undefined} />
        {cancel}
      </Section>
    );
  }
  if (state === 'ready')
    return (
      <>
        {error !== undefined && (
          <Notice title={text.stopped} cause={error} next={text.stoppedNext} />
        )}
        <Summary title={text.dryRun} note={text.dryRunNote(fileName)} summary={summary} isDryRun />
        <ImportChoices job={job} onStarted={refetch} cancel={cancel} />
      </>
    );
  if (state === 'done')
    return (
      <>
        <div className="admin-state well import-done" role="status">
          <b>
            {summary.notes?.some((note) => note.expected !== true) ? text.donePartly : text.done}
          </b>
          <p>{text.doneNext}</p>
          <a className="button primary" href={buildLink('invitations')}>
            {text.invite}
          </a>
        </div>
        <Summary title={text.result} note={fileName} summary={summary} />
        <FileChooser title={text.another} note={text.anotherNote} />
      </>
    );
  if (state === 'uploading')
    return (
      <>
        <FileChooser title={text.resume} note={text.resumeNote(fileName, formatBytes(sizeBytes))} />
        {cancel}
      </>
    );
  return (
    <>
      {state === 'failed' && (
        <Notice title={text.failed(fileName)} cause={error ?? ''} next={text.unchanged} />
      )}
      <FileChooser title={text.choose} note={text.chooseNote} />
      <Section title={text.howTo}>
        <ul className="admin-rows">
          {text.sources.map(([name, steps]) => (
            <li key={name} className="admin-row">
              <span className="stack grow">
                <span className="name">{name}</span>
                <span className="under">{steps}</span>
                {name === 'Mattermost' && (
                  <code>mmctl export create --include-archived-channels</code>
                )}
              </span>
            </li>
          ))}
        </ul>
      </Section>
    </>
  );
}

function FileChooser({ title, note }: { title: string; note: string }): ReactNode {
  const text = adminStrings.importing;
  const admin = useAdmin();
  const [isOver, setOver] = useState(false);
  const choose = (file: File | undefined): void => void (file && startUpload(admin, file));
  return (
    <Section title={title} note={note}>
      <label
        className="import-drop"
        data-over={isOver}
        onDragOver={(event) => {
          event.preventDefault();
          setOver(true);
        }}
        onDragLeave={() => setOver(false)}
        onDrop={(event) => {
          event.preventDefault();
          setOver(false);
          choose(event.dataTransfer.files[0]);
        }}
      >
        <Icon name="file" />
        <span className="button">{text.chooseFile}</span>
        <span className="note">{text.dropFile}</span>
        <input type="file" accept=".zip,.jsonl" onChange={(e) => choose(e.target.files?.[0])} />
      </label>
    </Section>
  );
}

function Uploading({ upload, children }: { upload: Upload; children: ReactNode }): ReactNode {
  const text = adminStrings.importing;
  const admin = useAdmin();
  const { file, sentBytes, isRetrying, error } = upload;
  const status =
    isRetrying === true
      ? text.retrying
      : text.bytesOf(formatBytes(sentBytes), formatBytes(file.size));
  return (
    <Section title={text.uploading} note={text.keepOpen}>
      <Progress name={file.name} status={status} value={sentBytes / (file.size || 1)} />
      <ErrorMessage text={error} onRetry={() => void startUpload(admin, file)} />
      {children}
    </Section>
  );
}

interface ProgressProps {
  readonly name: string;
  readonly status: string;
  /** From 0 to 1, or undefined if unknown. */
  readonly value: number | undefined;
}

function Progress({ name, status, value }: ProgressProps): ReactNode {
  return (
    <div className="admin-card import-progress">
      <b>{name}</b>
      <progress max={1} value={value} aria-label={name} aria-valuetext={status} />
      <span className="note">{status}</span>
    </div>
  );
}

function Notice({ title, cause, next }: { title: string; cause: string; next: string }): ReactNode {
  return (
    <div className="admin-state import-notice" role="alert">
      <b>{title}</b>
      <p lang="en">{cause.replace(/^(the|this) /, (word) => `T${word.slice(1)}`)}.</p>
      <p>{next}</p>
    </div>
  );
}
