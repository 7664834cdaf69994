import * as z from 'zod';
import {
  byteQuantity,
  dnsLabel,
  issuerTerm,
  issuerUrl,
  objectName,
  operatorPath,
  processors,
  subject,
  wholeNumber,
} from './grammar.ts';

const subjects = (description: string, example: readonly string[]) =>
  z
    .array(subject)
    .optional()
    .meta({ description, examples: [example] });

const Login = z
  .strictObject({
    issuer: issuerUrl.meta({
      description: 'Address of the issuer, exactly as its tokens name it.',
      examples: ['https://login.example.com/realms/staff'],
    }),
    client: issuerTerm.meta({
      description: 'The client at the issuer whose tokens are accepted.',
      examples: ['kubernetes'],
    }),
    name: issuerTerm.optional().meta({
      description: 'Claim of the token with the person’s name: `email` by default.',
      examples: ['preferred_username'],
    }),
    scopes: z
      .array(issuerTerm)
      .optional()
      .meta({
        description: 'Scopes that kubectl asks the issuer for, besides `openid`: `email` by default.',
        examples: [['email', 'groups']],
      }),
    groups: issuerTerm.optional().meta({
      description: 'Claim of the token with the person’s groups: `groups` by default.',
      examples: ['roles'],
    }),
    ca: operatorPath.optional().meta({
      description:
        'File with the CA certificates (PEM) of the issuer’s HTTPS server. Without it, API servers trust the CAs that their machines trust.',
      examples: ['./login-ca.pem'],
    }),
    requiredClaims: z
      .record(issuerTerm, z.string())
      .optional()
      .meta({
        description: 'Claims that a token must have, each with exactly this string as its value.',
        examples: [{ hd: 'example.com' }],
      }),
  })
  .meta({
    description:
      'Single sign-on by OpenID Connect (OIDC). Its people are `login:NAME` here and in Kubernetes, and its groups `group:NAME`. Tokens may have any asymmetric signature, such as ES256, if `ca`, `requiredClaims` or `spec.hardening` is set; otherwise only RS256.',
  });

/** The cluster-wide access permissions of users and groups. */
export const Access = z
  .strictObject({
    login: Login.optional(),
    admins: subjects('The administrators, with Kubernetes’ role `cluster-admin`.', ['oncall']),
    editors: subjects(
      'Who may change what runs in every namespace: the role `edit`. They are administrators in effect, because they can read Secrets and run privileged pods in kube-system.',
      ['ci'],
    ),
    viewers: subjects('Who may see everything but Secrets: the role `view`.', ['auditor']),
  })
  .meta({
    description:
      'Role bindings (RBAC) for the whole cluster. A plain name is a person or program with a certificate of `keelson kubeconfig --user`; `group:NAME` and `login:NAME` come from OIDC; `serviceaccount:NAMESPACE/NAME` is a ServiceAccount. A name that is removed loses its permissions with the next apply.',
  });

const room = byteQuantity({ min: '1Mi', max: '8000T' });

const Quota = z
  .strictObject({
    cpu: processors.optional().meta({ description: 'CPUs that all pods may ask for together.', examples: [40] }),
    memory: room.optional().meta({ description: 'Memory that all pods may ask for together.', examples: ['160Gi'] }),
    storage: room.optional().meta({ description: 'Storage that all claims may ask for together.', examples: ['2Ti'] }),
    pods: wholeNumber(0, 1_000_000)
      .optional()
      .meta({ description: 'Number of pods.', examples: [200] }),
  })
  .meta({
    description: 'What the namespace may use. A container that requests no CPU or memory is counted as 100m and 128Mi.',
  });

const ServiceAccount = z.strictObject({
  name: objectName.meta({
    description: 'Name of the ServiceAccount. Pods that name none have `default`.',
    examples: ['checkout'],
  }),
  imagePullSecrets: z
    .array(objectName)
    .min(1)
    .optional()
    .meta({
      description: 'Secrets of this namespace with which its new pods pull their images. keelson does not create them.',
      examples: [['registry-login']],
    }),
});

/** A namespace with its access permissions and its resource quota. */
export const Namespace = z.strictObject({
  name: dnsLabel.meta({
    description: 'Name of the namespace. `apply` makes it, and never deletes it.',
    examples: ['shop'],
  }),
  admins: subjects('The namespace’s administrators, who may also grant permissions: the role `admin`.', ['shop-lead']),
  editors: subjects('Who may change what runs in it: the role `edit`.', ['ci-shop']),
  viewers: subjects('Who may see everything in it but Secrets: the role `view`.', ['auditor']),
  serviceAccounts: z.array(ServiceAccount).optional().meta({
    description:
      'The identities of its pods. `apply` makes them, and never deletes one. To give one a role, list it as `serviceaccount:NAMESPACE/NAME`.',
  }),
  quota: Quota.optional(),
  podSecurity: z
    .enum(['privileged', 'baseline', 'restricted'])
    .optional()
    .meta({
      description:
        'Kubernetes’ Pod Security level: pods that need more are refused. Without it, a namespace that has no level gets `baseline` with new `editors` or `admins`. If its pods need more, these wait until you set this field. The pod network’s own namespaces keep theirs.',
      examples: ['restricted'],
    }),
});
