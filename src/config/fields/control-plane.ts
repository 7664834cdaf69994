import * as z from 'zod';
import { defaultImages } from '../../model/components.ts';
import { withAdvice } from '../yaml/problem-text.ts';
import { ComponentFiles } from './component-files.ts';
import { extraArgsOf } from './extra-args.ts';
import {
  certificateSan,
  endpointAddress,
  featureGates,
  hostPath,
  imageReference,
  imageRepository,
  interfaceName,
  virtualAddress,
  wholeNumber,
} from './grammar.ts';
import type { ControlPlaneComponentName } from './reserved-arguments.ts';
import { isReservedVolume } from './reserved-volumes.ts';

// The part of cluster.yaml about the control plane. Rules about several fields are in rules/.

const extraArgs = (of: ControlPlaneComponentName) =>
  extraArgsOf(of)
    .default([])
    .meta({
      description:
        'Further flags, after kubeadm’s. A name may appear more than once, as with `service-account-issuer`; the first patch versions of 1.33 to 1.35 sort them by value. Flags that keelson or kubeadm sets itself are refused.',
      examples: [[{ name: 'profiling', value: 'false' }]],
    });

const extraVolumes = (of: ControlPlaneComponentName) =>
  z
    .array(
      z.strictObject({
        name: z
          .string()
          .regex(
            /^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/,
            withAdvice('is not the name of a volume', 'use a DNS label, such as audit'),
          )
          .refine((name) => !isReservedVolume(of, 'name', name), {
            error: withAdvice('is the name of a volume that kubeadm makes', 'choose another name'),
          })
          .meta({ description: 'Name of the volume within the pod.', examples: ['audit'] }),
        hostPath: hostPath.meta({ description: 'Path on the machine.', examples: ['/etc/kubernetes/audit'] }),
        mountPath: hostPath
          .refine((path) => !isReservedVolume(of, 'mountPath', path), {
            error: withAdvice('is where kubeadm mounts a volume of its own', 'choose another path'),
          })
          .meta({ description: 'Path inside the container.', examples: ['/etc/kubernetes/audit'] }),
        readOnly: z
          .boolean()
          .default(true)
          .meta({ description: 'Mounted read-only.', examples: [true] }),
        pathType: z
          .enum(['Directory', 'DirectoryOrCreate', 'File', 'FileOrCreate', 'Socket'])
          .optional()
          .meta({
            description: 'Type that the hostPath must have; by default it is not checked.',
            examples: ['DirectoryOrCreate'],
          }),
      }),
    )
    .default([])
    .meta({
      description: 'Directories and files of the machine that the container sees: what a flag names must be mounted.',
      examples: [
        [{ name: 'audit', hostPath: '/var/log/kubernetes', mountPath: '/var/log/kubernetes', readOnly: false }],
      ],
    });

const component = (of: ControlPlaneComponentName, what: string) =>
  z
    .strictObject({ extraArgs: extraArgs(of), extraVolumes: extraVolumes(of) })
    .prefault({})
    .meta({ description: `Settings of the ${what}.` });

const Keepalived = z
  .strictObject({
    virtualRouterID: wholeNumber(1, 255)
      .default(51)
      .meta({ description: 'VRRP’s number of this group: unique on its network segment.', examples: [51] }),
    priority: wholeNumber(20, 250)
      .default(100)
      .meta({
        description: 'Priority of the first machine; each further one has one less.',
        examples: [100],
      }),
    advertInterval: wholeNumber(1, 10)
      .default(1)
      .meta({
        description: 'Seconds between two VRRP advertisements of the machine that has the virtual IP.',
        examples: [1],
      }),
    multicast: z
      .boolean()
      .default(false)
      .meta({
        description: 'Announce to the segment’s multicast group instead of to each peer.',
        examples: [true],
      }),
    checkInterval: wholeNumber(1, 60)
      .default(1)
      .meta({ description: 'Seconds between two checks of the own haproxy and API server.', examples: [1] }),
    fall: wholeNumber(1, 10)
      .default(2)
      .meta({ description: 'Failed checks after which a machine gives the address away.', examples: [2] }),
    rise: wholeNumber(1, 10)
      .default(2)
      .meta({ description: 'Successful checks after which a machine may take the virtual IP again.', examples: [2] }),
  })
  .prefault({})
  .meta({ description: 'Settings of keepalived, which moves the virtual IP.' });

const LoadBalancer = z
  .strictObject({
    kind: z.enum(['haproxy-keepalived', 'kube-vip', 'external', 'local']).meta({
      description:
        'Kind of load balancer: `local` is a haproxy on each node’s loopback, which needs neither a virtual IP nor any other field; `haproxy-keepalived` is set up by keelson with a virtual IP, `kube-vip` is a static pod on the control planes, and `external` is one that you manage. With several control planes and no `loadBalancer`, `external` is assumed.',
      examples: ['haproxy-keepalived'],
    }),
    hosts: z
      .enum(['control-plane', 'load-balancer'])
      .default('control-plane')
      .meta({
        description:
          'Where haproxy and keepalived run: on the control planes, or on machines with the role load-balancer.',
        examples: ['control-plane'],
      }),
    virtualIP: virtualAddress.optional().meta({
      description:
        'The virtual IP, which moves between the load balancer’s machines: an unused address in their subnet. Needed for haproxy-keepalived and kube-vip.',
      examples: ['10.77.0.100'],
    }),
    interface: interfaceName.optional().meta({
      description: 'Network interface that carries the virtual IP. By default the one with the machine’s address.',
      examples: ['eth0'],
    }),
    runAs: z
      .enum(['service', 'static-pod'])
      .default('service')
      .meta({
        description: 'How haproxy and keepalived run: as system services, or as static pods of the kubelet.',
        examples: ['static-pod'],
      }),
    keepalived: Keepalived,
    images: z
      .strictObject({
        haproxy: imageReference.default(defaultImages.haproxy).meta({
          description: 'Image of haproxy, with `runAs: static-pod`.',
          examples: ['registry.example.com/haproxy:2.8'],
        }),
        keepalived: imageReference.default(defaultImages.keepalived).meta({
          description: 'Image of keepalived, with `runAs: static-pod`.',
          examples: ['registry.example.com/keepalived:2.0.20'],
        }),
        kubeVip: imageReference.default(defaultImages['kube-vip']).meta({
          description: 'Image of kube-vip, v0.9.0 or newer.',
          examples: ['registry.example.com/kube-vip:v1.0.1'],
        }),
      })
      .prefault({})
      .meta({ description: 'Images of what runs as static pods.' }),
  })
  .meta({
    description: 'The load balancer in front of the API servers.',
    examples: [{ kind: 'haproxy-keepalived', virtualIP: '10.77.0.100' }, { kind: 'local' }],
  });

export const ControlPlane = z
  .strictObject({
    endpoint: endpointAddress.optional().meta({
      description:
        'Where all machines and people reach the API server: kubeadm’s controlPlaneEndpoint. A DNS name is best, because it can move. Needed with more than one control plane, unless `loadBalancer.kind` is local. By default the address of the only control plane. `keelson apply` can change it later.',
      examples: ['api.example.com:8443'],
    }),
    apiServerPort: wholeNumber(1, 65_535)
      .default(6443)
      .meta({ description: 'Port on which each API server listens.', examples: [6443] }),
    loadBalancer: LoadBalancer.optional(),
    certificates: z
      .enum(['upload', 'manual'])
      .default('upload')
      .meta({
        description:
          'How control planes get their shared keys: `upload` uses an encrypted Secret that exists only during the join; with `manual`, keelson copies the keys. With an external etcd keelson always copies them, so that each control plane has a client key for etcd of its own.',
        examples: ['manual'],
      }),
    apiServer: z
      .strictObject({
        extraArgs: extraArgs('apiServer'),
        extraVolumes: extraVolumes('apiServer'),
        certSANs: z
          .array(certificateSan)
          .default([])
          .meta({
            description: 'Further names and addresses in the API server’s certificate.',
            examples: [['api.example.com']],
          }),
      })
      .prefault({})
      .meta({ description: 'Settings of the API server.' }),
    controllerManager: component('controllerManager', 'controller manager'),
    scheduler: component('scheduler', 'scheduler'),
    files: ComponentFiles.optional(),
    featureGates: featureGates
      .default({})
      .meta({ description: 'kubeadm’s feature gates. Since v1.37 it has none that keelson supports.', examples: [{}] }),
    imageRepository: imageRepository.optional().meta({
      description: 'Repository of the control plane’s images. By default kubeadm’s.',
      examples: ['registry.example.com/k8s'],
    }),
  })
  .meta({ description: 'The control plane, made with kubeadm.' });
