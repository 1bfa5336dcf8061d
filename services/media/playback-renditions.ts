/** Uses ffmpeg to create smaller video renditions and audio waveforms. If ffmpeg is not installed, they are skipped. */
import { text } from 'node:stream/consumers';
import { runFfmpeg } from './ffmpeg.ts';
import type { RenditionWriter } from './rendition-writer.ts';
import { getPoolSizes } from '../../platform/system/pool-sizes.ts';

interface Size {
  readonly width: number;
  readonly height: number;
}

/** The size is the display size, after rotation and with square pixels. */
interface Video extends Size {
  /** The transfer function, which identifies HDR. */
  readonly transfer: string;
  readonly playsEverywhere: boolean;
}

interface ProbedStream extends Partial<Size> {
  readonly codec_type?: string;
  readonly codec_name?: string;
  readonly pix_fmt?: string;
  readonly color_transfer?: string;
  readonly sample_aspect_ratio?: string;
  readonly side_data_list?: readonly { readonly rotation?: number }[];
}

const THREADS = String(getPoolSizes().decoderThreads);
const QUIET = ['-nostdin', '-filter_threads', THREADS, '-threads', THREADS];
const WAVE_VALUES = 100;
const WAVE_RATE = 8000;
/** Safari only plays H.264 that is 8-bit and 4:2:0. */
const ENCODE = '-c:v libx264 -preset veryfast -crf 27 -pix_fmt yuv420p -c:a aac -ac 2 -b:a 96k';
/** Strips the location and date, and fragments the output so that it can be written to a pipe. */
const MUX =
  '-map 0:a:0? -map_metadata -1 -map_chapters -1 -movflags frag_keyframe+empty_moov+default_base_moof -f mp4';

export async function writeVideoRenditions(url: string, writer: RenditionWriter): Promise<void> {
  const video = await probeVideo(url);
  if (video === undefined) return;
  const toneMapping = await findToneMapping(video.transfer);
  const convert = ({ width, height }: Size, output: string): AsyncIterable<Uint8Array> => {
    const filters = ['-vf', `scale=${width}:${height},setsar=1${toneMapping}`];
    const input = [...QUIET, '-i', url, '-map', '0:v:0', ...filters];
    return runFfmpeg([...input, '-threads', THREADS, ...output.split(' '), 'pipe:1']);
  };
  const poster = scaleDown(video, 360);
  await writer.write(
    { name: 'poster', mimeType: 'image/jpeg', ...poster },
    convert(poster, '-frames:v 1 -pix_fmt yuvj420p -f mjpeg'),
  );
  // Encode the smaller rendition first, so that it is available even if time runs out.
  for (const side of [360, 720]) {
    // Clients prefer the 720p rendition to the original, so create it even for a smaller video if some browsers cannot
    // play the original.
    const isNeeded = side === 720 && !video.playsEverywhere;
    if (side >= Math.min(video.width, video.height) && !isNeeded) continue;
    const size = scaleDown(video, side);
    await writer.write(
      { name: `${side}p`, mimeType: 'video/mp4', ...size },
      convert(size, `${ENCODE} ${MUX}`),
    );
  }
}

export async function writeAudioRenditions(url: string, writer: RenditionWriter): Promise<void> {
  const peaks: number[] = [];
  const perPeak = WAVE_RATE / 10;
  let loudest = 0;
  let count = 0;
  const samples = runFfmpeg([
    ...QUIET,
    '-i',
    url,
    '-ac',
    '1',
    '-ar',
    String(WAVE_RATE),
    '-f',
    's8',
    'pipe:1',
  ]);
  for await (const chunk of samples)
    for (const byte of chunk) {
      // Samples are signed and centered on 0.
      loudest = Math.max(loudest, byte > 127 ? 256 - byte : byte);
      if (++count % perPeak !== 0) continue;
      peaks.push(loudest);
      loudest = 0;
    }
  if (count % perPeak !== 0) peaks.push(loudest);
  const values = Math.min(WAVE_VALUES, peaks.length);
  const top = Math.max(1, ...peaks);
  const wave = Uint8Array.from({ length: values }, (_, i) => {
    const from = Math.floor((i * peaks.length) / values);
    const until = Math.max(from + 1, Math.floor(((i + 1) * peaks.length) / values));
    return Math.round((Math.max(...peaks.slice(from, until)) / top) * 255);
  });
  const about = { name: 'waveform', mimeType: 'application/octet-stream', width: 0, height: 0 };
  await writer.write(about, [wave]);
}

/** Returns undefined if the file does not have a video stream or ffprobe is not installed. */
async function probeVideo(url: string): Promise<Video | undefined> {
  const json = await text(
    runFfmpeg(['-show_streams', '-show_format', '-of', 'json', url], 'ffprobe'),
  );
  const { streams = [], format } = JSON.parse(json || '{}') as {
    readonly streams?: readonly ProbedStream[];
    readonly format?: { readonly format_name?: string };
  };
  const [video, audio] = ['video', 'audio'].map((type) =>
    streams.find(({ codec_type }) => codec_type === type),
  );
  if (!video?.width || !video.height) return undefined;
  const [pixelWidth, pixelHeight] = (video.sample_aspect_ratio ?? '').split(':').map(Number);
  const width = video.width * (pixelWidth && pixelHeight ? pixelWidth / pixelHeight : 1);
  const { height } = video;
  // ffmpeg applies the rotation before any filter.
  const isRotated = video.side_data_list?.some(
    ({ rotation = 0 }) => Math.abs(rotation) % 180 === 90,
  );
  return {
    ...(isRotated === true ? { width: height, height: width } : { width, height }),
    transfer: video.color_transfer ?? '',
    playsEverywhere:
      format?.format_name?.includes('mp4') === true &&
      video.codec_name === 'h264' &&
      /^yuvj?420p$/.test(video.pix_fmt ?? '') &&
      /^(aac|mp3)$/.test(audio?.codec_name ?? 'aac'),
  };
}

/** Limits the length of the shorter side. H.264 requires even dimensions. */
function scaleDown({ width, height }: Size, shorterSide: number): Size {
  const factor = Math.min(1, shorterSide / Math.min(width, height));
  const even = (side: number): number => 2 * Math.max(1, Math.round((side * factor) / 2));
  return { width: even(width), height: even(height) };
}

/** Returns the filters that map HDR to BT.709, each preceded by a comma. */
async function findToneMapping(transfer: string): Promise<string> {
  // HLG, which iPhones record in, is designed to be viewable as SDR, so only its colors need to be converted.
  if (transfer === 'arib-std-b67') return ',colorspace=all=bt709:iall=bt2020:format=yuv420p';
  if (transfer !== 'smpte2084') return '';
  // HDR10 requires either zscale, which is missing from some builds, or the scaler in ffmpeg 8.
  const help = (filter: string): Promise<string> => text(runFfmpeg(['-h', `filter=${filter}`]));
  if ((await help('zscale')).includes('npl'))
    return ',zscale=t=linear:npl=100,format=gbrpf32le,zscale=p=bt709,tonemap=hable:desat=0,zscale=t=bt709:m=bt709:r=tv,format=yuv420p';
  if ((await help('scale')).includes('out_transfer'))
    return ',scale=out_transfer=bt709:out_primaries=bt709:out_color_matrix=bt709:intent=perceptual,format=yuv420p';
  return '';
}
