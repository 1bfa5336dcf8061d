/** Photos, videos, documents and voice messages. */
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { jest } from '@jest/globals';
import type * as Sdk from '@parley/sdk';
import type { Page } from 'playwright-core';
import { EXIF_POSITION, ISO_POSITION } from '../../../../core/testing/geotagged.ts';
import type { Person } from '../../../../tests/browser/mobile/day-server.ts';
import * as fixtures from '../../../../tests/browser/mobile/phone-media.ts';
import { chooseFiles, sendStaged, waitForImages } from '../../../../tests/browser/test-files.ts';
import * as web from '../../../../tests/browser/user-actions.ts';
import { day, step } from '../day.ts';
import { getDevice } from '../device.ts';
import { type Choice, media, writeTemporaryFile } from '../media-state.ts';
import { permission } from '../permissions.ts';
import { getRunningApp, loadModule } from '../phone.ts';
import { back, findAll, gone, longPress, see, tap, type, until } from '../screen.ts';

const FRIEND = 'Felix Brandt';
const VIDEO: Choice = {
  ...{ name: 'harbor.mov', mimeType: 'video/quicktime', buffer: fixtures.VIDEO },
  ...{ width: 160, height: 90, duration: 2000.4 },
};
const TEMPORARY = ['ImagePicker', 'ImageManipulator', 'Audio', 'ExpoAudio'].map(
  (name) => `Caches/${name}`,
);

let friend: Person;
let page: Page;

function createDocument(name: string, text = `The text of ${name}`): Choice {
  const mimeType = name.endsWith('.pdf') ? 'application/pdf' : 'application/octet-stream';
  return { name, mimeType, buffer: Buffer.from(text) };
}

async function createPhoto(name: string, width = 400, height = 300): Promise<Choice> {
  return {
    name,
    mimeType: 'image/jpeg',
    buffer: await fixtures.createGeotaggedPhoto(width, height),
  };
}

async function choose(source: string, ...choices: Choice[]): Promise<void> {
  media().choices = choices;
  await tap('Add files');
  await tap({ role: 'button', name: source });
  await until(() => media().choices.length === 0, 'the picker to open');
}

async function openChat(): Promise<void> {
  if (findAll('Add files').length === 0) await tap(new RegExp(FRIEND));
  await see('Add files');
}

async function record(): Promise<void> {
  await tap('Record a voice message');
  await see('Recording 0:02');
  await until(() => media().wakeLocks.size === 1);
}

async function sendFromBrowser(...files: Choice[]): Promise<void> {
  await chooseFiles(
    page,
    ...files.map(({ name, mimeType, buffer }) => ({ name, mimeType, buffer })),
  );
  await sendStaged(page);
}

async function downloadInBrowser(name: string): Promise<Buffer> {
  const download = page.waitForEvent('download');
  await page.locator('.document', { hasText: name }).click();
  return readFileSync(await (await download).path());
}

async function takePassedOn(): Promise<{ how: string; name: string; bytes: Buffer }> {
  const { how, uri } = await until(() => media().passedOn.shift(), 'another app to get a file');
  const name = decodeURIComponent(uri.slice(uri.lastIndexOf('/') + 1));
  return { how, name, bytes: readFileSync(new URL(uri)) };
}

function listPlaying(): string[] {
  return media().players.flatMap(({ uri, playing }) => (playing ? uri : []));
}

async function waitForCleanUp(): Promise<void> {
  const folders = [...TEMPORARY, 'tmp/org.example.parley-Inbox'].map((name) =>
    join(getDevice().folder, name),
  );
  await until(() => folders.every((path) => !existsSync(path) || readdirSync(path).length === 0));
}

step('sends photos and a video without their location', async () => {
  friend = await day.server.signUp(FRIEND);
  page = await day.server.openWeb(friend);
  await web.openDirect(page, day.user.username);
  await web.send(page, 'How was the trip?');
  await openChat();
  await choose('Photos and videos', await createPhoto('pier.jpeg', 2600, 1950), VIDEO);
  await see('Remove harbor.mov');
  await choose('Take a photo', await createPhoto('gull.jpg'));
  await type('Message', 'From the coast');
  await tap('Send');
  await waitForImages(page, 2);
  await page.getByText('From the coast').first().waitFor();
  const path = `/v1/conversations/direct:${day.user.userId}/messages`;
  type Listed = {
    messages: { content: { message: { attachments?: Record<string, number | undefined>[] } } }[];
  };
  const { messages } = await friend.call<Listed>(`GET ${path}`);
  const files = messages.flatMap(({ content }) => content.message?.attachments ?? []);
  assert.equal(
    files
      .map((file) => ['width', 'height', 'durationMs'].map((key) => Number(file[key] ?? 0)).join())
      .join(' '),
    '1536,2048,0 160,90,2000 300,400,0',
  );
  assert.ok(files.every((file) => file['thumbnail'] && file['preview']));
  await waitForCleanUp();
  assert.ok(VIDEO.buffer.includes(ISO_POSITION));
  assert.ok(!day.phone.hasOnDisk(ISO_POSITION));
});

step('views them on the full screen, and shares a photo', async () => {
  await openChat();
  await tap('View photo');
  await see('1 of 3');
  await tap('Share or save');
  const { how, name, bytes } = await takePassedOn();
  assert.equal(`${how} ${name}`, 'share pier.jpg');
  assert.ok(!bytes.includes(EXIF_POSITION));
  await tap('Next');
  await until(() => listPlaying()[0]?.startsWith('http'), 'the video to stream');
  await back();
  await until(() => listPlaying().length === 0);
});

step('exchanges documents, and opens them in another app under a safe name', async () => {
  await openChat();
  await choose('File', createDocument('tickets.pdf'));
  await tap('Send');
  assert.equal(String(await downloadInBrowser('tickets.pdf')), 'The text of tickets.pdf');
  await sendFromBrowser(createDocument('tides; #1?.pdf'), createDocument('route.gpx'));
  await tap(/^tides; #1\?\.pdf, /);
  const opened = await takePassedOn();
  assert.equal(`${opened.how} ${opened.name}`, 'preview tides_1_.pdf');
  assert.equal(String(opened.bytes), 'The text of tides; #1?.pdf');
  await tap(/^route\.gpx, /);
  assert.equal((await takePassedOn()).how, 'share');
  await longPress(/^tickets\.pdf, /);
  await tap('Share or save');
  assert.equal((await takePassedOn()).name, 'tickets.pdf');
  await see('Add files');
  await waitForCleanUp();
});

step('sends a voice message that the browser plays, and plays one sound at a time', async () => {
  await openChat();
  await record();
  await tap('Send');
  await page.locator('.row .sound-toggle').click();
  assert.equal(media().wakeLocks.size, 0);
  if (getRunningApp().os === 'ios') assert.ok(!media().isSessionActive);
  await page.waitForFunction(() => Number(document.querySelector('audio')?.currentTime) > 0);
  await sendFromBrowser({ name: 'bell.m4a', mimeType: 'audio/mp4', buffer: fixtures.VOICE });
  await see(/^bell\.m4a, /);
  await tap('Play audio');
  await see('Pause');
  const [first] = listPlaying();
  await tap('Play audio');
  await until(() => listPlaying().length === 1 && listPlaying()[0] !== first);
  await until(() => media().wakeLocks.size === 1);
  day.phone.setAppState('background');
  day.phone.setAppState('active');
  assert.equal(listPlaying().length, 0);
  await gone('Pause');
  await tap('Play audio');
  await see('Pause');
  await back();
  await until(() => listPlaying().length === 0);
});

step('plays WebM audio on Android, and offers to share it on iOS', async () => {
  await openChat();
  await sendFromBrowser({ name: 'horn.webm', mimeType: 'audio/webm', buffer: fixtures.WEBM_VOICE });
  const document = await see(/^horn\.webm, /);
  const isPlay = ({ props }: typeof document) => props['accessibilityLabel'] === 'Play audio';
  await tap(await until(() => document.parent?.queryAll(isPlay)[0]));
  if (getRunningApp().os === 'android') return tap('Pause');
  await see(/does not support the file’s format/);
  await tap('Share or save');
  assert.equal((await takePassedOn()).name, 'horn.webm');
});

step('keeps interrupted recordings and chosen files across a restart', async () => {
  const countRecordings = (count: number) =>
    until(() => findAll('Remove Voice message').length === count);
  const interruptions: (() => unknown)[] = [
    () => void (media().isInCall = true),
    () => day.phone.setAppState('background'),
    () =>
      back()
        .then(() => see('Chats'))
        .then(openChat),
  ];
  await openChat();
  for (const interrupt of interruptions) {
    await record();
    await interrupt();
    await countRecordings(1);
    media().isInCall = false;
    day.phone.setAppState('active');
    if (interrupt !== interruptions.at(-1)) await tap('Remove Voice message');
  }
  await choose('Photos and videos', await createPhoto('dunes.jpg'));
  await see('Remove dunes.jpg');
  await waitForCleanUp();
  const isAndroid = getRunningApp().os === 'android';
  if (isAndroid) {
    media().destroysApp = true;
    await choose('Record a video', VIDEO);
    await until(() => media().pendingChoices);
  }
  writeTemporaryFile('Caches/ImageManipulator', '.jpg', Buffer.from('left by a crash'));
  day.phone.goOffline();
  await day.phone.restart();
  await openChat();
  await see('Remove dunes.jpg');
  if (isAndroid) await see('Remove harbor.mov');
  await countRecordings(1);
  await waitForCleanUp();
  await tap('Send');
  await gone('Remove dunes.jpg');
  await day.phone.restart();
  day.phone.goOnline();
  await page.getByRole('button', { name: 'Photo dunes.jpg' }).waitFor();
  await openChat();
  assert.equal(findAll('Files to send').length, 0);
});

step('cancels an upload and a download', async () => {
  await openChat();
  await choose('File', createDocument('draft.pdf'));
  await see('Remove draft.pdf');
  const { disk } = day.phone.fileSystem;
  let resume = (): void => undefined;
  disk.gate = new Promise((resolve) => (resume = resolve));
  await tap('Send');
  await see('Uploading file');
  await tap('Cancel upload');
  await gone(/^draft\.pdf, /);
  resume();
  await sendFromBrowser(createDocument('menu.pdf'));
  await see(/^menu\.pdf, /);
  day.server.proxy.dropResponses();
  await tap(/^menu\.pdf, /);
  await tap('Cancel download');
  day.phone.goOffline();
  await see(/^No connection/);
  await tap(/^menu\.pdf, /);
  await see(/^Could not reach the server/);
  day.phone.goOnline();
  await gone(/^No connection/);
  assert.equal(media().passedOn.length, 0);
  await tap(/^menu\.pdf, /);
  assert.equal((await takePassedOn()).name, 'menu.pdf');
  assert.equal(await page.getByText('draft.pdf').count(), 0);
});

step('says what to do about a denied permission, an unusable file and a full disk', async () => {
  await openChat();
  for (const name of ['camera', 'microphone'] as const)
    Object.assign(permission(name), { answer: 'deny', status: 'denied' });
  await choose('Take a photo');
  await see(/Allow camera access/);
  await tap('Open system settings');
  assert.equal(day.phone.openedUrls.at(-1), 'app-settings:');
  await tap('Record a voice message');
  await see(/Allow microphone access/);
  for (const name of ['camera', 'microphone'] as const)
    Object.assign(permission(name), { answer: 'allow', status: 'granted' });

  await choose('Photos and videos', { ...createDocument('broken.jpg'), mimeType: 'image/jpeg' });
  await see('broken.jpg was not added. Could not read this photo. Choose another one.');
  await choose('File', createDocument('blank.pdf', ''));
  await see(/The file is empty/);

  await record();
  day.phone.setFreeBytes(1_000_000);
  await tap('Stop recording');
  await see(/storage is full/);
  day.phone.setFreeBytes();
  await back();
  await see('Chats');
  await openChat();
  await tap('Try again');
  await tap('Remove Voice message');
  if (getRunningApp().os === 'android') {
    await record();
    media().encoderFails = true;
    await tap('Send');
    await see(/^Could not record/);
    media().encoderFails = false;
  }
  await waitForCleanUp();
  await back();
});

step('keeps a capture that does not fit on the disk, until it is staged or discarded', async () => {
  await openChat();
  day.phone.setFreeBytes(1_000_000);
  await choose('Record a video', VIDEO);
  await see(/storage is full/);
  await choose('Take a photo', await createPhoto('tern.jpg'));
  await see(/^(tern\.jpg|photo) was not added/);
  await tap('Share or save');
  assert.ok((await takePassedOn()).bytes.equals(VIDEO.buffer));
  day.phone.setFreeBytes();
  await day.phone.restart();
  await openChat();
  await tap('Try again');
  await tap(/^Remove (harbor\.mov|video)$/);
  await tap('Discard');
  await gone('Try again');
  await waitForCleanUp();
  await back();
});

step('keeps the viewer open and the audio playing while their rows scroll away', async () => {
  const sender = await day.server.connect(friend);
  const flood = async (last: string): Promise<void> => {
    const chat = sender.direct(day.user.userId);
    for (let i = 0; i < 60; i++) chat.send({ text: { body: i === 59 ? last : `Wave ${i}` } });
    const { root } = getRunningApp();
    await until(() => root.queryAll(({ children }) => children.includes(last)).length, last);
  };
  await openChat();
  await tap('Play audio');
  await see('Pause');
  await tap('View photo');
  await see('Share or save');
  await flood('Last wave');
  const isPause = ({ props }: { props: Record<string, unknown> }) =>
    props['accessibilityLabel'] === 'Pause';
  await until(() => getRunningApp().root.queryAll(isPause).length === 0, 'the row to unmount');
  assert.equal(listPlaying().length, 1);
  await see('Share or save');
  await back();
  await back();
  await until(() => listPlaying().length === 0);
});

step('sets a profile picture, although the server is still processing it at first', async () => {
  const { ClientError } = loadModule<typeof Sdk>('@parley/sdk');
  const { client } = (await day.phone.account.load()).session ?? assert.fail();
  jest
    .spyOn(client.me, 'update')
    .mockRejectedValueOnce(new ClientError('MEDIA_NOT_READY', 'picture not found'));
  await tap('Settings');
  await tap(new RegExp(day.user.username));
  media().choices = [await createPhoto('me.jpg')];
  await tap('Change photo');
  await tap('Photo library');
  await see('Remove photo');
  await waitForCleanUp();
  await back();
  await back();
});

step('exchanges files in an encrypted chat, within the server’s limits', async () => {
  const server = await day.startServer({
    PARLEY_ENCRYPT_BY_DEFAULT: 'on',
    PARLEY_MEDIA_FILE_BYTES_MAX: '50000',
  });
  const [user, other] = await Promise.all([server.register('Ines Costa'), server.register(FRIEND)]);
  await page.context().close();
  const phone = day.createPhone();
  await phone.launch({ as: user });
  page = await server.openWeb(other);
  const { session } = await phone.account.load();
  await until(() => session?.e2ee?.state.get().phase === 'ready');
  await web.openEncryptionSettings(page);
  await page.getByRole('button', { name: 'Link a device' }).waitFor();
  await page.keyboard.press('Escape');
  await web.openDirect(page, user.username);
  await sendFromBrowser(VIDEO);
  await openChat();
  await see('End-to-end encrypted');
  await tap(/^Play video/);
  const playing = await until(() => listPlaying()[0]);
  assert.equal(readFileSync(new URL(playing)).length, VIDEO.buffer.length);
  await back();

  await choose('File', createDocument('atlas.pdf', 'x'.repeat(50_001)));
  await see(/^atlas\.pdf was not added\. Files can be up to 50 kB/);
  await choose('Photos and videos', await createPhoto('cove.jpg'), { ...VIDEO, name: 'cove.mov' });
  await tap('Send');
  await waitForImages(page, 1);
  const video = await downloadInBrowser('cove.mov');
  assert.ok(video.length === VIDEO.buffer.length && !video.includes(ISO_POSITION));

  await choose('Record a video', { ...VIDEO, buffer: Buffer.alloc(50_001) });
  await see('Try again');
  await choose('File', ...Array.from({ length: 11 }, (_, i) => createDocument(`page${i}.pdf`)));
  await see(/up to 10 files/);
  await see('Remove page9.pdf');
  const listStored = () => readdirSync(join(phone.folder, 'Documents/parley'), { recursive: true });
  assert.ok(listStored().some((path) => path.includes('page9.pdf')));
  if (getRunningApp().os === 'ios')
    writeTemporaryFile('tmp/org.example.parley-Inbox', '.pdf', Buffer.from('left by a crash'));
  await back();
  await tap('Settings');
  await tap('Sign out');
  await tap('Sign out and erase');
  await waitForCleanUp();
  await until(
    () => !listStored().some((path) => path.includes('page')) && !phone.hasOnDisk('page9.pdf"'),
  );
});
