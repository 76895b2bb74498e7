import { X509Certificate } from "node:crypto";
import { readFileSync, statSync } from "node:fs";
import { resolve } from "node:path";
import type { ConnectionOptions } from "node:tls";
import { isDeepStrictEqual } from "node:util";
import { asError } from "./errors.js";
import type { Log } from "./log.js";
import type { ClientOptions } from "./options.js";

// Files are read as Latin-1, which has one character for each byte, because a secret need not be UTF-8.
const BYTE_ORDER_MARK = /^\xEF\xBB\xBF/;
const SURROUNDING_SPACE = /^[\t-\r ]+|[\t-\r ]+$/g;

/** What the pipes among the files have given. A second read would find nothing, or block. */
const pipes = new Map<string, string>();

/** Reads synchronously, since Node's thread pool may be taken up by slow name lookups. */
function readText(path: string): string {
  const text = pipes.get(path) ?? readFileSync(path, "latin1");
  if (!pipes.has(path) && !statSync(path).isFile()) {
    pipes.set(path, text);
  }
  if (text.split("\0").length - 1 > text.length / 4) {
    throw new Error(`${path} is encoded as UTF-16: save it as UTF-8`);
  }
  return text;
}

/** Returns what the first line that is no comment may mean: as written, or without spaces and quotes around it. */
function readSpellings(path: string): string[] {
  for (const written of readText(path).split(/\r*\n|\r+$/)) {
    const unmarked = written.replace(BYTE_ORDER_MARK, "");
    const trimmed = unmarked.replace(SURROUNDING_SPACE, "");
    if (trimmed && !trimmed.startsWith("#")) {
      const bare = trimmed.replace(/^(["'])(.+)\1$/s, "$2");
      return bare === unmarked ? [written] : [...new Set([written, unmarked, trimmed, bare])];
    }
  }
  throw new Error(`${path} contains no secret: it is empty, or has only comments`);
}

/** Returns the text of a file without its comments, which go from a # to the end of the line. */
export function withoutComments(text: string): string {
  return text.replace(/#[^\r\n]*/g, "");
}

/** Returns the options that trust each certificate in the file, also an intermediate CA without its root. */
function readAuthorities(path: string): ConnectionOptions {
  const lines = withoutComments(readText(path)).split(/[\r\n]+/);
  const text = lines.map((line) => line.replace(BYTE_ORDER_MARK, "").trim()).join("\n");
  const certificates = text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g);
  if (!certificates) {
    throw new Error(`${path} contains no certificate in PEM format`);
  }
  try {
    const ca = certificates.map((pem) => new X509Certificate(pem).toString()); // node:tls would skip a damaged one in silence
    return { ca, allowPartialTrustChain: true };
  } catch (error) {
    throw new Error(`${path} contains a damaged certificate: ${asError(error).message}`, { cause: error });
  }
}

/** What a new connection needs to authenticate the client and the server. */
export class Credentials {
  /** Undefined for plain TCP. It is replaced when the CA file changes, and only then. */
  tls: ConnectionOptions | undefined;
  private readonly secretFile: string | undefined;
  private readonly caFile: string | undefined;
  private spellings: string[];
  /** How many of the spellings servers have refused. */
  private refused = 0;

  constructor(
    { secret, secretFile, tls, caFile }: ClientOptions,
    private readonly log: Log,
  ) {
    // Absolute paths stay valid if the program changes its working directory.
    this.secretFile = secretFile && resolve(secretFile);
    this.caFile = caFile && resolve(caFile);
    this.spellings = this.secretFile ? readSpellings(this.secretFile) : [Buffer.from(secret ?? "").toString("latin1")];
    this.tls = typeof tls === "object" ? { ...tls } : tls ? {} : undefined;
    if (this.caFile) {
      this.tls = { ...this.tls, ...readAuthorities(this.caFile) };
    }
  }

  /** The spelling to try next; empty if there is no secret. */
  get secret(): Buffer {
    return Buffer.from(this.spellings[this.refused % this.spellings.length] ?? "", "latin1");
  }

  /** Reads the files again. One that is being replaced may be missing or empty, so a failure is only logged. */
  reload(): void {
    try {
      const spellings = this.secretFile ? readSpellings(this.secretFile) : this.spellings;
      if (spellings[0] !== this.spellings[0]) {
        this.spellings = spellings;
        this.refused = 0;
      }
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

  /** Records a refusal, and returns whether there is another secret to try: a further spelling, or a rotated one. */
  refuse(secret: Buffer): boolean {
    this.reload();
    this.refused = this.spellings.indexOf(secret.toString("latin1")) + 1;
    return this.refused < this.spellings.length;
  }
}
