/** Photos, videos, documents and voice messages. */
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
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
import { getRunningApp } from '../phone.ts';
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
}

async function openChat(): Promise<void> {
  if (findAll('Add files').length === 0) await tap(new RegExp(FRIEND));
  await see('Add files');
}

async function record(): Promise<void> {
  await tap('Record a voice message');
  await see('Recording 0:02');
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
    messages: { content: { message: { attachments?: Record<string, unknown>[] } } }[];
  };
  const { messages } = await friend.call<Listed>(`GET ${path}`);
  const files = messages.flatMap(({ content }) => content.message?.attachments ?? []);
  assert.equal(
    files
      .map((file) => ['width', 'height', 'durationMs'].map((key) => file[key] ?? 0).join())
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
  await page.waitForFunction(() => Number(document.querySelector('audio')?.currentTime) > 0);
  await sendFromBrowser({ name: 'bell.m4a', mimeType: 'audio/mp4', buffer: fixtures.VOICE });
  await see(/^bell\.m4a, /);
  await tap('Play audio');
  await see('Pause');
  const [first] = listPlaying();
  await tap('Play audio');
  await until(() => listPlaying().length === 1 && listPlaying()[0] !== first);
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
  const interruptions = [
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
  await back();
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
  await tap('Stop recording');
  await tap('Remove Voice message');
  await waitForCleanUp();
  await back();
});

step('sets a profile picture', async () => {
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

  await choose('File', ...Array.from({ length: 11 }, (_, i) => createDocument(`page${i}.pdf`)));
  await see(/up to 10 files/);
  await see('Remove page9.pdf');
  const listStored = () => readdirSync(join(phone.folder, 'Documents/parley'), { recursive: true });
  assert.ok(listStored().some((path) => path.includes('page9.pdf')));
  await back();
  await tap('Settings');
  await tap('Sign out');
  await tap('Sign out and erase');
  await until(
    () => !listStored().some((path) => path.includes('page')) && !phone.hasOnDisk('page9.pdf"'),
  );
});
