import { isUtf8 } from "node:buffer";
import { X509Certificate } from "node:crypto";
import { closeSync, openSync, readFileSync, readSync, statSync } from "node:fs";
import { resolve } from "node:path";
import type { ConnectionOptions } from "node:tls";
import { isDeepStrictEqual } from "node:util";
import { asError } from "./errors.js";
import type { Log } from "./log.js";
import type { ClientOptions } from "./options.js";

// Files are read as Latin-1, which has one character for each byte, because a secret need not be UTF-8.
const BYTE_ORDER_MARK = /^\xEF\xBB\xBF/;
const UTF_16_MARK = /^(\xFF\xFE|\xFE\xFF)/;
/** Unicode's white space, in UTF-8. */
const SPACE = String.raw`(?:[\t-\r ]|\xC2[\x85\xA0]|\xE1\x9A\x80|\xE2\x80[\x80-\x8A\xA8\xA9\xAF]|\xE2\x81\x9F|\xE3\x80\x80)`;
const SURROUNDING_SPACE = new RegExp(`^${SPACE}+|(?<!${SPACE})${SPACE}+$`, "g");
const CONTROL = /[\p{Cc}--\t]/v;
/** The servers have the same. */
const SECRET_FILE_BOUND = 256 << 10;

/** What the pipes among the files have given. A second read would find nothing, or block. */
const pipes = new Map<string, string>();

/** Reads synchronously, since Node's thread pool may be taken up by slow name lookups. */
export function readText(path: string, read: (path: string) => Buffer = readFileSync): string {
  const text = pipes.get(path) ?? read(path).toString("latin1");
  if (!pipes.has(path) && !statSync(path).isFile()) {
    pipes.set(path, text);
  }
  if (UTF_16_MARK.test(text)) {
    throw new Error(`${path} is encoded as UTF-16: save it as UTF-8`);
  }
  return text.replace(BYTE_ORDER_MARK, "");
}

function readBounded(path: string): Buffer {
  const buffer = Buffer.allocUnsafe(SECRET_FILE_BOUND);
  const file = openSync(path, "r");
  try {
    for (let length = 0; length < buffer.length; ) {
      const count = readSync(file, buffer.subarray(length));
      if (count === 0) {
        return buffer.subarray(0, length);
      }
      length += count;
    }
  } finally {
    closeSync(file);
  }
  throw new Error(`${path} is too large for a secret file, which must be under ${SECRET_FILE_BOUND >> 10} KiB`);
}

function isTextWithControl(line: string): boolean {
  const bytes = Buffer.from(line, "latin1");
  return isUtf8(bytes) && CONTROL.test(bytes.toString());
}

/** Follows the rules of client/testdata/secrets.txt. */
function readSecret(path: string): Buffer {
  const lines = readText(path, readBounded).split("\n").map((line) => line.replace(BYTE_ORDER_MARK, "").replace(SURROUNDING_SPACE, ""));
  const bad = lines.findIndex(isTextWithControl);
  if (bad >= 0) {
    throw new Error(`line ${bad + 1} of ${path} contains a control character: save the file as UTF-8, with LF or CRLF line ends`);
  }
  const secret = lines.find((line) => line && !line.startsWith("#"));
  if (!secret) {
    throw new Error(`${path} contains no secret: it is empty or has only comments (put a secret that starts with # in quotes)`);
  }
  return Buffer.from(secret.replace(/^(["'])(.+)\1$/s, "$2"), "latin1");
}

/** Returns the options that trust each certificate in the file, also an intermediate CA without its root. */
function readAuthorities(path: string): ConnectionOptions {
  const text = readText(path);
  const starts = [...text.matchAll(/^[^#\n]*-----BEGIN CERTIFICATE-----/gm)].map(({ index }) => index);
  const certificates = starts.map((start, i) => text.slice(start, starts[i + 1]));
  if (certificates.length === 0) {
    throw new Error(`${path} contains no certificate in PEM format`);
  }
  try {
    // node:tls would skip a damaged one in silence.
    return { ca: certificates.map((pem) => new X509Certificate(Buffer.from(pem, "latin1")).toString()), allowPartialTrustChain: true };
  } catch (error) {
    const advice = "copy it again, with each BEGIN and END on a line of its own";
    throw new Error(`${path} contains a certificate that cannot be read: ${advice}`, { cause: error });
  }
}

/** Credentials on their way to another thread. */
export type CredentialsCopy = Pick<ClientOptions, "secret" | "tls" | "secretFile" | "caFile">;

/** What a new connection needs to authenticate the client and the server. */
export class Credentials {
  /** Empty if there is none. */
  secret: Buffer;
  /** Undefined for plain TCP. It is replaced when the CA file changes, and only then. */
  tls: ConnectionOptions | undefined;
  private secretFile: string | undefined;
  private caFile: string | undefined;

  constructor(
    { secret, secretFile, tls, caFile }: ClientOptions,
    private readonly log: Log,
  ) {
    // Absolute paths stay valid if the program changes its working directory.
    this.secretFile = secretFile && resolve(secretFile);
    this.caFile = caFile && resolve(caFile);
    this.secret = this.secretFile ? readSecret(this.secretFile) : Buffer.from(secret ?? "");
    this.tls = typeof tls === "object" ? { ...tls } : tls ? {} : undefined;
    if (this.caFile) {
      this.tls = { ...this.tls, ...readAuthorities(this.caFile) };
    }
  }

  /** It has the contents of the files too, since those may have gone when it is used. A pipe cannot be read again. */
  copy(): CredentialsCopy {
    const [secretFile, caFile] = [this.secretFile, this.caFile].map((path) => (path && !pipes.has(path) ? path : undefined));
    return { secret: new Uint8Array(this.secret), tls: this.tls, secretFile, caFile }; // a Buffer would bring its whole pool along
  }

  static from({ secretFile, caFile, ...contents }: CredentialsCopy, log: Log): Credentials {
    const credentials = new Credentials(contents, log);
    credentials.secretFile = secretFile;
    credentials.caFile = caFile;
    return credentials;
  }

  /** Reads the files again. One that is being replaced may be missing or empty, so a failure is only logged. */
  reload(): void {
    try {
      this.secret = this.secretFile ? readSecret(this.secretFile) : this.secret;
    } catch (error) {
      this.log.trouble("cannot read the secret file; using its last contents", asError(error));
    }
    try {
      const authorities = this.caFile && readAuthorities(this.caFile);
      if (authorities && !isDeepStrictEqual(authorities.ca, this.tls?.ca)) {
        this.tls = { ...this.tls, ...authorities };
      }
    } catch (error) {
      this.log.trouble("cannot read the CA file; using its last contents", asError(error));
    }
  }

  /** Returns whether the file has another secret by now. */
  hasReplaced(refused: Buffer): boolean {
    this.reload();
    return !this.secret.equals(refused);
  }
}
