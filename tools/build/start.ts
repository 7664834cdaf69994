// This module becomes dist/bin.js. It runs the bundled program with the bytecode that earlier runs of the same command have left. Node's own compile cache
// is written before a module runs, and so lacks nearly all functions.

// An `import` would also load the parts of these modules that Node loads on demand.
const fs = process.getBuiltinModule('node:fs');
const paths = process.getBuiltinModule('node:path');
const { Script } = process.getBuiltinModule('node:vm');
const { crc32 } = process.getBuiltinModule('node:zlib');

interface Cached {
  bytecode: Buffer;
  /** How often the run has called `require`. A run that gets further, unlike `plan --help`, calls it more often and replaces the cache. */
  loads: number;
}

type Program = (require: (name: string) => unknown, url: string) => void;

const HEADER_BYTES = 8;

/** Runs the program at `path`, which is relative to this file and named after its content. */
export function start(path: string): void {
  const filename = paths.join(import.meta.dirname, path);
  const file = cacheFile();
  const cached = file === null ? null : readCache(file, filename);
  const script = new Script(fs.readFileSync(filename, 'latin1'), { filename, cachedData: cached?.bytecode });
  const loadsBefore = cached === null || script.cachedDataRejected === true ? -1 : cached.loads;
  let loads = 0;
  process.on('exit', (code) => {
    if (file !== null && code === 0 && loads > loadsBefore)
      writeCache(file, filename, { bytecode: script.createCachedData(), loads });
  });
  (script.runInThisContext() as Program)(
    (name) => {
      loads += 1;
      return process.getBuiltinModule(name);
    },
    import.meta.url,
  );
}

/** Each command has its own file, because bytecode takes time to load even if it never runs. */
function cacheFile(): string | null {
  const { NODE_COMPILE_CACHE: folder, NODE_DISABLE_COMPILE_CACHE: disabled } = process.env;
  const command = process.argv.slice(2).find((word) => /^[a-z_]+$/.test(word)) ?? 'help';
  return folder && !disabled ? paths.join(folder, `keelson-${process.getuid?.()}`, command) : null;
}

/** V8 compares only the source's length, and crashes on damaged bytecode. */
function checksum(program: string, bytecode: Buffer): number {
  return crc32(bytecode, crc32(`${program} ${process.version} ${process.arch}`));
}

function readCache(file: string, program: string): Cached | null {
  try {
    const bytes = fs.readFileSync(file);
    const bytecode = bytes.subarray(HEADER_BYTES);
    return bytes.readUInt32LE(0) === checksum(program, bytecode) ? { bytecode, loads: bytes.readUInt32LE(4) } : null;
  } catch {
    return null;
  }
}

/** The write need not be atomic: the checksum reveals a partial file. */
function writeCache(file: string, program: string, { bytecode, loads }: Cached): void {
  const header = Buffer.alloc(HEADER_BYTES);
  header.writeUInt32LE(checksum(program, bytecode), 0);
  header.writeUInt32LE(loads, 4);
  try {
    fs.mkdirSync(paths.dirname(file), { recursive: true, mode: 0o700 });
    fs.writeFileSync(file, Buffer.concat([header, bytecode]), { mode: 0o600 });
  } catch {
    // Without the cache the next start is only slower.
  }
}
