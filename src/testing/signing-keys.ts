/** A public key as gpg exported it, and the same key after gpg extended it. */
export const signingKeys = {
  /** Expired on 2024-11-02. */
  expired: `-----BEGIN PGP PUBLIC KEY BLOCK-----

mDMEYwa7gBYJKwYBBAHaRw8BAQdAni+uhynhZ/ERwcEZNvZtLcCkCT6V95WCNhzn
X+Goh4S0FHRlc3RAa2VlbHNvbi5pbnZhbGlkiJYEExYIAD4WIQSxPZrofxg9I0YU
GkqPujS72Z9GWwUCYwa7gAIbAwUJBB9YwAULCQgHAgYVCgkICwIEFgIDAQIeAQIX
gAAKCRCPujS72Z9GW8uSAP0VQv3WsB4t0Ua54YqHAAeP3l8dHFTua0CbhhbOEoUe
cwEArLhOjhiiobOrkqGmhYWa/Dqq0L2SFS2wQq6S7oaraAQ=
=jZmq
-----END PGP PUBLIC KEY BLOCK-----
`,
  /** Expires on 2099-12-29. */
  extended: `-----BEGIN PGP PUBLIC KEY BLOCK-----

mDMEYwa7gBYJKwYBBAHaRw8BAQdAni+uhynhZ/ERwcEZNvZtLcCkCT6V95WCNhzn
X+Goh4S0FHRlc3RAa2VlbHNvbi5pbnZhbGlkiJYEExYIAD4CGwMFCwkIBwIGFQoJ
CAsCBBYCAwECHgECF4AWIQSxPZrofxg9I0YUGkqPujS72Z9GWwUCZvs7gAUJkXxP
wAAKCRCPujS72Z9GW2QjAQDdlXq9Q00cQQYprDvx/MbWl9h0eOia66LoQUynJ2WI
PQD/aTrhKPtNVYgRAJGI1JKCHN4kbS41QkUWUL6SaE3FPwE=
=8sBA
-----END PGP PUBLIC KEY BLOCK-----
`,
  /**
   * Another key, which expired on 2024-11-02. A second key has signed it in the second of its creation, as the build service did with the key of pkgs.k8s.io.
   */
  signedByAnother: `-----BEGIN PGP PUBLIC KEY BLOCK-----

mDMEYwdkQBYJKwYBBAHaRw8BAQdA48c33U3TzoYDDJ3fRT/ckSKNdEtw7SX81Knl
wFkX8Bq0FHRlc3RAa2VlbHNvbi5pbnZhbGlkiJYEExYIAD4WIQQ1x3KLVzEpsdIm
Hvo0ubLHcRaPnQUCYwdkQAIbAwUJBB6wAAULCQgHAgYVCgkICwIEFgIDAQIeAQIX
gAAKCRA0ubLHcRaPnSukAP9YriP8Xd9mIHglOtheWEsrwxWfJ9N5kCyYiQ1nUTzu
wQEAqhNsisdCA7PzhF8+kNezoAICO4uCW4jRJU8ZfAuWAgCIdQQQFggAHRYhBKM+
hsIimLq7yPPsZgMbXo0BWLawBQJjB2RAAAoJEAMbXo0BWLawy18A/Rc36JCjHzC5
SM5nazobc3hZQ9hCOL7hLzOAwztEFrDJAQD+iSPUCAkTSv8gnNPEFIkdPcHA/KXj
t0bDu2gYeZfLDw==
=kjSn
-----END PGP PUBLIC KEY BLOCK-----
`,
};
