import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import { backdate } from './old-cas.ts';

// Node loads this before keelson. A new cluster's CA gets its earlier date at the moment when it is signed.

const { sign } = crypto;
crypto.sign = new Proxy(sign, {
  apply: (target, self, args: unknown[]) => {
    if (args[1] instanceof Uint8Array) backdate(args[1]);
    return Reflect.apply(target, self, args);
  },
});
syncBuiltinESMExports();
