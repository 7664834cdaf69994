import { reveal } from '../model/reveal.ts';
import { Secret } from '../model/secret.ts';

/** Returns S3 credentials in the format of a curl configuration file. */
export function s3Credentials(id: string, secret: Secret): Secret {
  return new Secret(`user = "${escaped(`${id}:${reveal(secret)}`)}"\n`);
}

/** Returns the access key id of stored credentials. It is no secret: each request carries it. */
export function accessKeyIdOf(credentials: Secret): string {
  return (/^user = "([^:]*):/.exec(reveal(credentials))?.[1] ?? '').replace(/\\(.)/g, '$1');
}

function escaped(text: string): string {
  return text.replace(/["\\]/g, '\\$&');
}
