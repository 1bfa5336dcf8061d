/** Builds a Linux program from the Android libraries of Hermes and the app's native cryptography. */
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { HERMES_OPENSSL } from '../../tools/test/requirements.ts';
import { APP } from '../browser/mobile/app-build.ts';
import { ANDROID_ALL, fetchArtifact } from '../harness/maven.ts';

/** When React Native requests another version of Hermes, the checksum no longer matches. */
const HERMES_SHA256 = '1c171d2ace4057127a91ee543c3fd17206fce5053c2ea85aa9376473f1e200eb';
const FBJNI = {
  coordinates: 'com.facebook.fbjni:fbjni:0.7.0:aar',
  sha256: '7e319ae110ac5e5ef18904170aea5c3e753e915d196699d7fd39d36c8e1dfe36',
};
const NATIVE_LOADER = {
  coordinates: 'com.facebook.soloader:nativeloader:0.12.1',
  sha256: '971ded86009c0ac56fb2275e128f852e7dcbc41a40cd799688f8a1aebde5195d',
};

const SOURCES = join(import.meta.dirname, 'host');
const CACHE = join(import.meta.dirname, '../../.parley/hermes');
const PACKAGES = join(APP, 'node_modules');
const JSI = join(PACKAGES, 'react-native/ReactCommon/jsi');
const NITRO = join(PACKAGES, 'react-native-nitro-modules/cpp/core');
const CRYPTO = join(PACKAGES, 'react-native-quick-crypto');
const CRYPTO_SOURCES = [
  'cpp/{cipher,ed25519,hash,hkdf,hmac,keys,random,utils}/*.cpp',
  'nitrogen/generated/shared/c++/Hybrid{*Cipher*,EdKeyPair,Hash,Hkdf,Hmac,KeyObjectHandle,Random,Utils}Spec.cpp',
];
const LLVM = '/usr/lib/llvm-19';
const LIBRARIES = ['libhermesvm.so', 'libfbjni.so', 'libc++_shared.so'];

/** The app's packages must be installed first. */
function readHermesVersion(): string {
  const file = join(PACKAGES, 'react-native/sdks/hermes-engine/version.properties');
  return fs.readFileSync(file, 'utf8').replace(/.*=|\s/gs, '');
}

export interface Host {
  /** The program and its options, up to the scripts. */
  readonly command: readonly string[];
  readonly env: Readonly<Record<string, string>>;
}

export async function buildHost(): Promise<Host> {
  const jdk = await findJavaHome();
  const android = await fetchArtifact(ANDROID_ALL);
  const folder = join(CACHE, hashInputs());
  if (!fs.existsSync(join(folder, 'host'))) {
    fs.rmSync(CACHE, { recursive: true, force: true });
    fs.mkdirSync(folder, { recursive: true });
    await unpack(folder, android);
    await buildLibc(folder);
    await run(folder, `${jdk}/bin/javac`, '-d', '.', join(SOURCES, 'Build.java'));
    await buildProgram(folder, jdk);
  }
  const jars = [...fs.globSync(join(folder, '*.jar')), await fetchArtifact(NATIVE_LOADER), android];
  return {
    command: [
      join(folder, 'host'),
      `-Djava.class.path=${folder}:${jars.join(':')}`,
      `-Dandroid.icu.impl.ICUBinary.dataPath=${folder}`,
      '-XX:+DisplayVMOutputToStderr',
      '--enable-native-access=ALL-UNNAMED',
    ],
    env: { LD_LIBRARY_PATH: `${folder}:${jdk}/lib/server` },
  };
}

async function findJavaHome(): Promise<string> {
  const { stderr } = await promisify(execFile)('java', ['-XshowSettings:properties', '-version']);
  return /java\.home = (.+)/.exec(stderr)![1]!;
}

function hashInputs(): string {
  const hash = createHash('sha256');
  const inputs = [import.meta.filename, join(APP, 'package-lock.json'), ...findFiles(SOURCES, '*')];
  for (const path of inputs) hash.update(fs.readFileSync(path));
  return hash.digest('hex').slice(0, 16);
}

async function unpack(folder: string, android: string): Promise<void> {
  const coordinates = `com.facebook.hermes:hermes-android:${readHermesVersion()}:aar:release`;
  const hermes = await fetchArtifact({ coordinates, sha256: HERMES_SHA256 });
  for (const archive of [hermes, await fetchArtifact(FBJNI)]) {
    await run(folder, 'unzip', '-j', archive, 'jni/x86_64/*.so', 'classes.jar');
    fs.renameSync(join(folder, 'classes.jar'), join(folder, `${basename(archive)}.jar`));
  }
  await run(folder, 'unzip', hermes, 'prefab/modules/hermesvm/include/*');
  await run(folder, 'unzip', '-j', android, '*/icudt*.dat');
}

async function buildLibc(folder: string): Promise<void> {
  const source = join(SOURCES, 'bionic.c');
  const implemented = fs.readFileSync(source, 'utf8');
  const imports = await run(folder, 'nm', '--dynamic', '--undefined-only', ...LIBRARIES);
  const forwarded = [...new Set(imports.match(/\w+(?=@LIBC\b)/g))].filter(
    (name) => !new RegExp(`(^\\w+ \\*?|^FORWARD_AS\\(|globl )${name}\\b`, 'm').test(implemented),
  );
  fs.writeFileSync(
    join(folder, 'forwarded.h'),
    forwarded.map((name) => `FORWARD(${name})\n`).join(''),
  );
  fs.writeFileSync(join(folder, 'versions'), 'LIBC { *; }; LIBC_N { __write_chk; };');
  const flags =
    '-std=c23 -w -fno-builtin -fPIC -shared -nostartfiles -I. -Wl,--version-script=versions';
  await run(folder, 'clang-19', ...flags.split(' '), source, '-o', 'libc.so');
  // The symbols of these libraries are in libc.so or in the program.
  for (const name of ['android', 'dl', 'jsi', 'log', 'm'])
    fs.symlinkSync('libc.so', join(folder, `lib${name}.so`));
}

async function buildProgram(folder: string, jdk: string): Promise<void> {
  const write = (name: string, text: string): void => fs.writeFileSync(join(folder, name), text);
  const include = (paths: string[]): string => paths.map((path) => `#include "${path}"\n`).join('');
  // Android's libc++ has its own namespace. It is also older than these headers, and lacks this function of version 18.
  const config = fs.readFileSync(`${LLVM}/include/c++/v1/__config_site`, 'utf8');
  write('__config_site', config.replace('NAMESPACE __1', 'NAMESPACE __ndk1'));
  write(
    'older-libcxx.h',
    '#include <__config>\n#undef _LIBCPP_AVAILABILITY_HAS_INIT_PRIMARY_EXCEPTION\n',
  );
  write('nitro.cpp', include(findFiles(NITRO, '*/*.cpp')));
  write('crypto-sources.h', include(findFiles(CRYPTO, ...CRYPTO_SOURCES)));
  fs.mkdirSync(join(folder, 'NitroModules'));
  for (const header of findFiles(NITRO, '*/*.hpp'))
    fs.symlinkSync(header, join(folder, 'NitroModules', basename(header)));
  const headers = [
    ...['.', 'NitroModules', 'prefab/modules/hermesvm/include', JSI, `${HERMES_OPENSSL}/include`],
    ...findFiles(jdk, 'include', 'include/linux'),
    ...findFiles(CRYPTO, 'cpp/*', 'nitrogen/generated/shared/c++', 'deps/*/{include,src}'),
  ];
  await run(
    folder,
    'clang++-19',
    // React Native and its modules are built as C++20 in the app.
    ...'-c -w -std=c++20 -stdlib=libc++ -DNDEBUG -include older-libcxx.h'.split(' '),
    // As in the CMakeLists.txt of react-native-quick-crypto.
    '-DNCRYPTO_EVP_ONLY=1',
    ...headers.map((path) => `-I${path}`),
    ...['nitro.cpp', `${JSI}/jsi/jsi.cpp`, ...findFiles(SOURCES, '*.cpp')],
    ...findFiles(CRYPTO, 'deps/ncrypto/src/*.cpp', 'deps/simdutf/src/simdutf.cpp'),
  );
  await run(
    folder,
    'clang-19',
    ...findFiles(folder, '*.o'),
    ...[`${LLVM}/lib/libunwind.a`, ...LIBRARIES, `${jdk}/lib/server/libjvm.so`],
    ...findFiles(HERMES_OPENSSL, 'lib/lib{ssl,crypto}.so'),
    `-Wl,-rpath,${HERMES_OPENSSL}/lib,--export-dynamic,--exclude-libs,ALL,--allow-shlib-undefined`,
    ...['-lm', '-o', 'host'],
  );
}

function findFiles(folder: string, ...patterns: string[]): string[] {
  return fs
    .globSync(patterns, { cwd: folder })
    .toSorted()
    .map((path) => join(folder, path));
}

async function run(cwd: string, program: string, ...args: string[]): Promise<string> {
  return (await promisify(execFile)(program, args, { cwd })).stdout;
}
