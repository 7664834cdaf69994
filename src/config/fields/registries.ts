import * as z from 'zod';
import { accountName, operatorPath, proxyException, proxyUrl, registryName, registryUrl } from './grammar.ts';

const user = accountName.optional();

const Registry = z.strictObject({
  name: registryName.meta({
    description: 'The registry as images name it, or a mirror’s host; `*` is every other registry.',
    examples: ['registry.k8s.io'],
  }),
  mirrors: z
    .array(registryUrl)
    .min(1)
    .max(9)
    .optional()
    .meta({
      description:
        'Servers that are asked first, in this order. A path with `/v2` in it is taken as it is, as Harbor’s proxy projects want it.',
      examples: [['https://mirror.example.com/v2/k8s']],
    }),
  ca: operatorPath.optional().meta({
    description: 'PEM file with the CA that signed this host’s certificate, relative to this file.',
    examples: ['./company-ca.pem'],
  }),
  user: user.meta({
    description: 'Account at this host. `keelson login` puts its password into the vault.',
    examples: ['robot$keelson'],
  }),
});

/** The registries with special settings for containerd, such as mirrors and accounts. */
export const Registries = z
  .array(Registry)
  .min(1)
  .meta({
    description:
      'Mirrors, accounts and CAs of image registries, for containerd on all machines. Without it containerd asks each registry itself.',
    examples: [[{ name: 'registry.k8s.io', mirrors: ['https://mirror.example.com/v2/k8s'] }]],
  });

/** The proxy through which the machines reach the internet. */
export const MachineProxy = z
  .strictObject({
    url: proxyUrl.meta({
      description: 'Address of the proxy, for HTTP and HTTPS.',
      examples: ['http://proxy.example.com:3128'],
    }),
    user: user.meta({
      description: 'Account at the proxy. `keelson login` puts its password into the vault.',
      examples: ['keelson'],
    }),
    except: z
      .array(proxyException)
      .optional()
      .meta({
        description:
          'Hosts, domains and networks that are reached without the proxy, such as an internal registry. The cluster’s own networks are always among them.',
        examples: [['registry.example.com', '10.0.0.0/8']],
      }),
  })
  .meta({
    description: 'The proxy through which the machines get images and packages. Without it they connect directly.',
    examples: [{ url: 'http://proxy.example.com:3128' }],
  });
